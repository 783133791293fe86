package command

import "slices"

// redactedArg is the placeholder for a secret, as in Redis.
var redactedArg = []byte("(redacted)")

// secretSettings are the parameters of CONFIG SET whose values are secrets.
var secretSettings = []string{"REQUIREPASS", "MASTERAUTH", "MASTERUSER", "TLS-KEY-FILE-PASS", "TLS-CLIENT-KEY-FILE-PASS"}

// Redacted returns args, including the command name, in a form that is safe to store and display. It hides passwords
// and the accompanying user names where Redis does, and also where a mistake may have put part of a password in the
// next argument. Any code that stores arguments or shows them to anyone but their sender must use it. If there are no
// secrets, it returns args itself.
func Redacted(args [][]byte) [][]byte {
	out := args
	hide := func(from, to int) { // redacts args[from:to], clamped to len(args)
		for i := from; i < min(to, len(args)); i++ {
			if &out[0] == &args[0] {
				out = slices.Clone(args)
			}
			out[i] = redactedArg
		}
	}
	switch {
	case len(args) < 2:
	case Is(args[0], "AUTH"):
		hide(1, len(args))
	case Is(args[0], "HELLO"):
		redactHello(args, hide)
	case Is(args[0], "ACL") && (Is(args[1], "SETUSER") || Is(args[1], "DELUSER") || Is(args[1], "GETUSER")):
		hide(2, len(args))
	case Is(args[0], "CONFIG") && Is(args[1], "SET"):
		for i := 2; i < len(args); i += 2 {
			switch secret := slices.ContainsFunc(secretSettings, func(name string) bool { return Is(args[i], name) }); {
			case secret && len(args)%2 == 0:
				hide(i+1, i+2)
			case secret: // a value contains a space
				hide(i+1, len(args))
			}
		}
	case Is(args[0], "RINGKV.USERS.SET"): // the user list in the log contains password hashes
		hide(4, len(args))
	case Is(args[0], "MIGRATE"):
		for i := 6; i < len(args); i++ { // after host, port, key, database and timeout
			if Is(args[i], "AUTH") {
				hide(i+1, i+2)
				i++
			} else if Is(args[i], "AUTH2") {
				hide(i+1, i+3)
				i += 2
			}
		}
	}
	return out
}

// redactHello hides what follows AUTH, up to SETNAME.
func redactHello(args [][]byte, hide func(from, to int)) {
	secret := false
	for i := 1; i < len(args); i++ {
		switch {
		case Is(args[i], "AUTH"):
			secret = true
			hide(i+1, i+3)
			i += 2
		case Is(args[i], "SETNAME"):
			i++
		case secret:
			hide(i, i+1)
		}
	}
}
