package command

// Channels describes which arguments of a command are channel names. Channels are not keys: they belong to no database
// and have their own ACL permissions.
type Channels struct {
	// First and Last are argument indexes. A negative Last counts from the end, -1 being the last argument. First is 0
	// if the command takes no channels.
	First, Last int
	// Patterns is set if the arguments are channel patterns.
	Patterns bool
	// Sharded is set if cluster clients send the command to the leader of the channel's slot.
	Sharded bool
	// Unsubscribe is set for unsubscribe commands, which need no permission.
	Unsubscribe bool
}

// Of returns the channels for which a call needs permission.
func (c *Channels) Of(args [][]byte) [][]byte {
	if c.First == 0 || c.Unsubscribe {
		return nil
	}
	first, last, _ := keyRange(c.First, c.Last, 1, len(args))
	return args[first : last+1]
}
