package command

// Message is a pub/sub message.
type Message struct {
	Channel, Text []byte
	// Sharded is set if the message is for SSUBSCRIBE rather than SUBSCRIBE subscribers.
	Sharded bool
}

// Publish queues a copy of m for delivery after the command has been executed.
func (c *Context) Publish(m Message) {
	m.Channel, m.Text = append([]byte(nil), m.Channel...), append([]byte(nil), m.Text...)
	c.Messages, c.Published = append(c.Messages, m), true
}
