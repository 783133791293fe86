package command

// Message is a pub/sub message.
type Message struct {
	Channel, Text []byte
	// Sharded is set if the message is for SSUBSCRIBE rather than SUBSCRIBE subscribers.
	Sharded bool
	// IsNotification marks a keyspace notification, unless it comes from a version up to 0.4.0. IsRemote is set if another node has
	// published the message.
	IsNotification, IsRemote bool
}

// Subscribers is the set of local pub/sub clients. It must be safe for concurrent use.
type Subscribers interface {
	// Deliver sends m to the matching subscribers and returns the number of deliveries. It must not retain m.
	Deliver(m Message) (clients int)
	// Query answers a PUBSUB subcommand, given its arguments, for the local clients.
	Query(query [][]byte) (reply []byte)
}

// Publish queues a copy of m for delivery after the command has been executed.
func (c *Context) Publish(m Message) {
	m.Channel, m.Text = append([]byte(nil), m.Channel...), append([]byte(nil), m.Text...)
	c.Messages, c.Published = append(c.Messages, m), true
}
