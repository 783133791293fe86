package resp

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// countReceivers returns what a PUBLISH would. It likewise omits the nodes that do not answer in time.
func (s *Server) countReceivers(channel []byte, sharded bool) int64 {
	word := "receivers"
	if sharded {
		word = "shardreceivers"
	}
	query := [][]byte{[]byte(word), channel}
	answers := [][]byte{s.subscriptions.Query(query)}
	if s.options.PubSub != nil {
		answers = append(answers, s.options.PubSub.QuerySubscribers(query)...)
	}
	return sumCounts(answers, 1)[0]
}

// sumCounts adds up the nodes' answers to a query for that many channels.
func sumCounts(answers [][]byte, channels int) []int64 {
	sums := make([]int64, channels)
	for _, answer := range answers {
		counts, _ := command.Integers(answer)
		for i := range min(len(counts), channels) {
			sums[i] += counts[i]
		}
	}
	return sums
}

// receivers returns how many subscriptions of this node match a channel.
func (s *subscriptions) receivers(kind subscriptionKind, channel []byte) int {
	n := s.subscriberCount(kind, channel)
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, t := range s.topics[kindPattern] {
		if kind == kindChannel && command.GlobMatchWithin(t.name, channel, maxPatternSteps) {
			n += len(t.clients)
		}
	}
	return n
}
