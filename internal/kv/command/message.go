package command

// Message is one for the subscribers of a channel.
type Message struct {
	Channel, Text []byte
	// Sharded: for SSUBSCRIBE, not for SUBSCRIBE.
	Sharded bool
}

// Publish sends copies of a message when the command has been executed.
func (c *Context) Publish(m Message) {
	m.Channel, m.Text = append([]byte(nil), m.Channel...), append([]byte(nil), m.Text...)
	c.Messages, c.Published = append(c.Messages, m), true
}
