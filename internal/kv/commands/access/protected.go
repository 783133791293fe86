package access

import (
	"errors"
	"net/netip"
	"strings"
)

// ProtectedMode keeps other machines out of a node for as long as its cluster serves clients without a password, as in Redis. The zero
// value is on. It is a pflag.Value.
type ProtectedMode struct {
	Off bool
	// TrustsTLS is set if the TLS ports require a client certificate, which is as good as a password.
	TrustsTLS bool
}

// ProtectedModeRefusal tells a client why it is refused.
const ProtectedModeRefusal = "ringkv is running in protected mode: it has no password, so it serves only clients that connect " +
	"through loopback. Set a password with CONFIG SET requirepass from such a client, with kvctl user recover default, or by restarting " +
	"a single server with RINGKV_INITIAL_PASSWORD. To let in anyone who can reach it, start it with --protected-mode no"

// AppliesTo reports whether a client may be served only by a cluster that requires a login. address is the client's host and port.
func (p ProtectedMode) AppliesTo(address string, usesTLS bool) bool {
	if p.Off || (usesTLS && p.TrustsTLS) {
		return false
	}
	client, err := netip.ParseAddrPort(address)
	if err != nil {
		return false // a pipe within the process
	}
	return !client.Addr().IsLoopback()
}

// Set implements pflag.Value. It also accepts true and false, into which YAML parsers turn yes and no.
func (p *ProtectedMode) Set(text string) error {
	switch strings.ToLower(text) {
	case "yes", "true":
		p.Off = false
	case "no", "false":
		p.Off = true
	default:
		return errors.New("must be yes or no")
	}
	return nil
}

// String implements pflag.Value.
func (p *ProtectedMode) String() string {
	if p.Off {
		return "no"
	}
	return "yes"
}

// Type implements pflag.Value.
func (p *ProtectedMode) Type() string { return "yes|no" }
