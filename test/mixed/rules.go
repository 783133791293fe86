package mixed

// Rules are the guarantees of the system under test. The zero value holds for any ringkv cluster.
type Rules struct {
	// ExpiryIsFinal forbids a key from reappearing after an operation has seen it expired. This cannot hold if node
	// clocks differ, because a transaction may use the clock of a node that is ahead of the key's leader.
	ExpiryIsFinal bool
	// Redis7 says that the system has only the commands of Redis 7.0.
	Redis7 bool
}
