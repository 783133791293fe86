package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/test/history"
)

// queueModel is the state of the lists and sorted sets according to the log. An element's name is its score and a
// number, such as 7-120, so a sorted set is ordered by name.
type queueModel struct {
	elements   map[string][]string // elements by key
	pushed     map[string]int      // number of times each element was pushed in the log
	popReplies map[string][]string // replies of successful pops, by the call's unique timeout
}

func newQueues() queueModel {
	return queueModel{elements: map[string][]string{}, pushed: map[string]int{}, popReplies: map[string][]string{}}
}

func scoreOf(element string) string { return element[:1] }

// isElement reports whether a line of a reply is an element. Queue names, in contrast, begin with a letter.
func isElement(line string) bool {
	score, number, _ := strings.Cut(line, "-")
	_, err := strconv.Atoi(number)
	return len(score) == 1 && score >= "0" && score <= "9" && err == nil
}

// elementsIn returns the elements in a reply.
func elementsIn(reply string) []string {
	return slices.DeleteFunc(strings.Split(reply, "\r\n"), func(line string) bool { return !isElement(line) })
}

// execute applies a logged command to the model.
func (q *queueModel) execute(args [][]byte) {
	args = clientNames(args)
	switch name := strings.ToUpper(string(args[0])); name {
	case "LPUSH", "RPUSH":
		if element := string(args[2]); isElement(element) {
			q.pushed[element]++
			q.add(string(args[1]), element, name == "LPUSH")
		}
	case "ZADD":
		key, element := string(args[1]), string(args[3])
		q.pushed[element]++
		q.add(key, element, true)
		slices.Sort(q.elements[key])
	case "RINGKV.TAKE":
		program, _ := catalog.Commands.Lookup(args[0]).Program(args)
		inner, _ := program.Next(nil)
		inner = clientNames(inner)
		words := make([]string, len(inner)-1) // inner[0] is the reply's protocol version
		for i := range words {
			words[i] = string(inner[i+1])
		}
		if reply := q.take(words); reply != "" {
			id := timeoutOf(words)
			q.popReplies[id] = append(q.popReplies[id], reply)
		}
	}
}

func (q *queueModel) add(key, element string, left bool) {
	if left {
		q.elements[key] = slices.Insert(q.elements[key], 0, element)
	} else {
		q.elements[key] = append(q.elements[key], element)
	}
}

// take executes a blocking pop and returns its reply, or "" if the queues are empty.
func (q *queueModel) take(args []string) string {
	keys, count, right := args[1:len(args)-1], 1, args[0] == "BRPOP"
	switch args[0] {
	case "BLMOVE":
		if keys = args[1:2]; len(q.elements[keys[0]]) == 0 {
			return ""
		}
		element := q.pop(keys[0], 1, args[3] == "RIGHT")[0]
		q.add(args[2], element, args[4] == "LEFT")
		return history.Bulk(element)
	case "BLMPOP":
		n, _ := strconv.Atoi(args[2])
		keys, right, count = args[3:3+n], args[3+n] == "RIGHT", 2
	}
	for _, key := range keys {
		if len(q.elements[key]) == 0 {
			continue
		}
		elements := q.pop(key, count, right)
		switch args[0] {
		case "BLMPOP":
			reply := fmt.Sprintf("*2\r\n%s*%d\r\n", history.Bulk(key), len(elements))
			for _, e := range elements {
				reply += history.Bulk(e)
			}
			return reply
		case "BZPOPMIN":
			return "*3\r\n" + history.Bulk(key) + history.Bulk(elements[0]) + history.Bulk(scoreOf(elements[0]))
		}
		return "*2\r\n" + history.Bulk(key) + history.Bulk(elements[0])
	}
	return ""
}

// pop removes up to n elements from one end of a queue.
func (q *queueModel) pop(key string, n int, right bool) []string {
	all := q.elements[key]
	n = min(n, len(all))
	if !right {
		q.elements[key] = all[n:]
		return all[:n:n]
	}
	popped := slices.Clone(all[len(all)-n:])
	slices.Reverse(popped)
	q.elements[key] = all[:len(all)-n]
	return popped
}
