package command

import "slices"

// KeySpec locates some of a command's keys among its arguments and describes how the command uses them. As in Redis 7
// key specifications, the search starts at an index and covers a range or a counted number of keys.
type KeySpec struct {
	Flags KeyFlags
	// Begin is the index of the first key. With ByCount, it is the index of the key count that precedes the keys.
	Begin int
	// Last is the last key relative to the first or, if negative, counted from
	// the end, -1 being the last argument. It is not used with ByCount.
	Last int
	// Step is the distance between consecutive keys.
	Step    int
	ByCount bool
	// After, if set, is an upper-case keyword, at or after Begin, that precedes the only key, or all keys if Last is
	// -1. For a single key, the last occurrence wins. Skip maps other keywords to their argument counts, so that their
	// arguments are not mistaken for After.
	After string
	Skip  map[string]int
	// Advertised makes COMMAND INFO report After, so that clients search for it.
	Advertised bool
	// Paired is set if the keys that follow After are themselves followed by one argument per key, as in XREAD.
	Paired bool
	// ReadsPatternKeys, if set, reports whether the command reads keys whose names are derived from stored values, as SORT BY
	// does. That requires read permission on all keys. Such a spec matches no arguments.
	ReadsPatternKeys func(args [][]byte) bool
	// Notes are shown by COMMAND INFO.
	Notes string
	// FlagsFor returns the flags for the given arguments. It is set for specs with KeyVariableFlags.
	FlagsFor func(args [][]byte) KeyFlags
}

// KeyFlags describe how a command uses a key. Exactly one of the first four applies to the key as a whole; the others
// describe access to the user data in its value.
type KeyFlags uint16

// The flags, in the order in which COMMAND shows them.
const (
	KeyRO            KeyFlags = 1 << iota // reads the key
	KeyRW                                 // reads and modifies the key
	KeyOW                                 // overwrites the key
	KeyRM                                 // deletes the key
	KeyAccess                             // returns or copies the value
	KeyUpdate                             // changes the value
	KeyInsert                             // adds to the value
	KeyDelete                             // deletes from the value
	KeyVariableFlags                      // the flags depend on the arguments
)

var keyFlagNames = []string{"RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "variable_flags"}

// Names returns the flags as COMMAND INFO names them.
func (f KeyFlags) Names() []string {
	var out []string
	for i, name := range keyFlagNames {
		if f&(1<<i) != 0 {
			out = append(out, name)
		}
	}
	return out
}

// Permissions returns the ACL permissions that a command needs on the key. A command that only checks for existence needs
// neither, but the key must still match one of the user's patterns.
func (f KeyFlags) Permissions() (reads, writes bool) {
	const changes = KeyOW | KeyRM | KeyUpdate | KeyInsert | KeyDelete
	reads = f&KeyAccess != 0
	return reads, f&changes != 0 || f&KeyRW != 0 && !reads
}

// HasKeys reports whether the command takes keys.
func (s *Spec) HasKeys() bool { return len(s.KeySpecs) > 0 }

// KeyRange returns the argument indexes of the keys of the first key spec and of any adjacent specs: first, first+step,
// and so on through last. If there are no keys, as with invalid arguments, last is less than first. args[0] is the
// command name.
func (s *Spec) KeyRange(args [][]byte) (first, last, step int) {
	switch {
	case s.FirstKey > 0:
		return keyRange(s.FirstKey, s.LastKey, s.KeyStep, len(args))
	case len(s.KeySpecs) > 0:
		return s.KeySpecs[0].Find(args)
	}
	return 0, -1, 1
}

// keyRange clamps a key range to argc arguments and aligns its end to step.
func keyRange(begin, end, step, argc int) (first, last, _ int) {
	if begin >= argc {
		return 0, -1, 1
	}
	if end < 0 {
		end += argc
	}
	end = min(end, argc-1)
	if step > 1 && end > begin {
		end -= (end - begin) % step
	}
	return begin, end, step
}

// Find returns the positions of the spec's keys as KeyRange does.
func (k *KeySpec) Find(args [][]byte) (first, last, step int) {
	switch {
	case k.ReadsPatternKeys != nil:
		return 0, -1, 1
	case k.After != "":
		return k.findAfter(args)
	}
	if !k.ByCount {
		last = k.Last
		if last >= 0 {
			last += k.Begin
		}
		return keyRange(k.Begin, last, k.Step, len(args))
	}
	if k.Begin >= len(args) {
		return 0, -1, 1
	}
	n, ok := ParseInt(args[k.Begin])
	if !ok || n < 1 || n > int64(len(args)-k.Begin-1)/int64(k.Step) {
		return 0, -1, 1
	}
	return k.Begin + 1, k.Begin + 1 + (int(n)-1)*k.Step, k.Step
}

// IsUnpositioned reports whether the spec's keys have no fixed position.
func (k *KeySpec) IsUnpositioned() bool { return k.After != "" || k.ReadsPatternKeys != nil }

func (k *KeySpec) findAfter(args [][]byte) (first, last, step int) {
	first, last = 0, -1
	for i := k.Begin; i+1 < len(args); i++ {
		if Is(args[i], k.After) {
			first, last = i+1, i+1
			switch following := len(args) - first; {
			case k.Paired && following%2 != 0:
				return 0, -1, 1
			case k.Paired:
				return first, first + following/2 - 1, 1
			case k.Last < 0:
				return first, len(args) - 1, 1
			}
		}
		for word, following := range k.Skip {
			if Is(args[i], word) {
				i += following
				break
			}
		}
	}
	return first, last, 1
}

// Locate returns the flags of the spec's keys, and their positions as KeyRange does. The arity must have been checked.
func (k *KeySpec) Locate(args [][]byte) (flags KeyFlags, first, last, step int) {
	flags = k.Flags
	if k.FlagsFor != nil {
		flags = k.FlagsFor(args)
	}
	first, last, step = k.Find(args)
	return flags, first, last, step
}

// KeyArg is a key among the arguments of a command.
type KeyArg struct {
	Index int
	Flags KeyFlags
}

// KeyArgs returns the keys of a command in key spec order, or none if the arguments are invalid. The arity must have
// been checked.
func (s *Spec) KeyArgs(args [][]byte) []KeyArg {
	var out []KeyArg
	for i := range s.KeySpecs {
		flags, first, last, step := s.KeySpecs[i].Locate(args)
		for j := first; j <= last; j += step {
			out = append(out, KeyArg{Index: j, Flags: flags})
		}
	}
	return out
}

// AnyKey reports whether f returns true for any key of the command. It does not allocate.
func (s *Spec) AnyKey(args [][]byte, f func(key []byte) bool) bool {
	for k := range s.KeySpecs {
		first, last, step := s.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			if f(args[i]) {
				return true
			}
		}
	}
	return false
}

// deriveKeyRange computes FirstKey, LastKey and KeyStep from a single key spec or from adjacent ones, as Redis does for
// clients that do not support key specs. It sets MovableKeys if the keys do not fit in one range.
func (s *Spec) deriveKeyRange() {
	for i, k := range s.KeySpecs {
		last := k.Last
		if last >= 0 {
			last += k.Begin
		}
		switch {
		case k.ByCount, k.IsUnpositioned():
			s.Flags |= MovableKeys
		case i == 0:
			s.FirstKey, s.LastKey, s.KeyStep = k.Begin, last, k.Step
		default:
			s.LastKey = last
		}
	}
}

// Constructors for the most common key specs.

// OneKey is a single key at argument 1.
func OneKey(flags KeyFlags) []KeySpec { return KeyAt(1, flags) }

// KeyAt is a single key at argument begin.
func KeyAt(begin int, flags KeyFlags) []KeySpec {
	return []KeySpec{{Flags: flags, Begin: begin, Step: 1}}
}

// AllKeys is a key at every step-th argument, starting at argument 1.
func AllKeys(step int, flags KeyFlags) []KeySpec {
	return []KeySpec{{Flags: flags, Begin: 1, Last: -1, Step: step}}
}

// SourceAndDestination is a source key at argument 1 and a destination key at argument 2.
func SourceAndDestination(source, destination KeyFlags) []KeySpec {
	return []KeySpec{{Flags: source, Begin: 1, Step: 1}, {Flags: destination, Begin: 2, Step: 1}}
}

// SingleKeyArgs returns the arguments of a command on a list of keys, such as BLPOP or XREADGROUP, with all keys but the i-th removed.
func (s *Spec) SingleKeyArgs(args [][]byte, i int) [][]byte {
	first, last, _ := s.KeyRange(args)
	single := append(slices.Clone(args[:first]), args[first+i])
	if s.KeySpecs[0].Paired {
		return append(single, args[last+1+i])
	}
	if k := s.KeySpecs[0]; k.ByCount {
		single[k.Begin] = []byte("1")
	}
	return append(single, args[last+1:]...)
}

// IsAtomicOnRequest reports whether a call, such as MGET or DEL, may have Call.Atomic. Without it, each partition runs its share alone.
func (s *Spec) IsAtomicOnRequest(args [][]byte) bool {
	if s.Scope != Keys {
		return s.IsListing()
	}
	if s.Flags&(Atomic|Internal) != 0 || s.Flags&Blocking != 0 && (s.IsWrite() || s.MayBlock(args)) ||
		s.KeysInterdependent != nil && s.KeysInterdependent(args) {
		return false
	}
	first, last, _ := s.KeyRange(args)
	return first < last
}
