package resp

// The queries that nodes send each other with PubSub.QuerySubscribers, besides PUBSUB itself. Versions up to 0.4.0 do not answer them.
const (
	// claimsQuery is CLAIMS host topic [host topic ...]; see movedEvents. The answer is an array of the node's ID and a slotSet for each
	// subscription, which is empty if the node does not have it.
	claimsQuery = "claims"
	// clientsQuery is CLIENTS followed by a CLIENT LIST command. The answer is the lines of the shared clients; see isSharedClient.
	clientsQuery = "clients"
	// controlQuery is CONTROL followed by a CLIENT KILL, CLIENT PAUSE or CLIENT UNPAUSE command. The answer is an array of the node's ID
	// and the number of closed clients. Versions up to 0.5.0 do not answer it.
	controlQuery = "control"
	// mastersQuery is MASTERS name [name ...], the names for which a Sentinel that is in use publishes events. The answer is empty.
	mastersQuery = "masters"
)

// peerQueries is the command.Subscribers of a server.
type peerQueries struct {
	*subscriptions
	server *Server
}

// Query implements command.Subscribers.
func (p peerQueries) Query(query [][]byte) []byte {
	switch name, args := string(query[0]), query[1:]; {
	case name == claimsQuery:
		return p.moved.answer(args)
	case name == clientsQuery && len(args) >= 2:
		return p.server.listSharedClients(args)
	case name == controlQuery && len(args) >= 2:
		return p.server.answerControl(args)
	case name == mastersQuery && p.server.options.Sentinel != nil:
		p.server.options.Sentinel.AddPeerNames(toStrings(args))
		return nil
	}
	return p.subscriptions.Query(query)
}
