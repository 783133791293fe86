package notify

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// hexpireRule is the rule for HEXPIRE and its relatives. Their reply says what happened to each field.
func hexpireRule(x *execution) {
	const set, deleted = 1, 2
	outcomes, _ := command.Integers(x.reply)
	if slices.Contains(outcomes, set) {
		x.emit(x.args[1], hash, "hexpire")
	}
	if slices.Contains(outcomes, deleted) {
		x.emitRemoval(x.args[1], hash, "hdel")
	}
}

// hgetexRule is the rule for HGETEX.
func hgetexRule(x *execution) {
	values, _ := command.Elements(x.reply)
	found := slices.ContainsFunc(values, func(value []byte) bool { return value[0] == '$' && value[1] != '-' })
	if !found {
		return
	}
	if event := x.fieldExpiryEvent(1); event != "" {
		x.emitRemoval(x.args[1], hash, event)
	} else if len(x.keys) > 0 {
		x.emit(x.args[1], hash, "hpersist")
	}
}

// hsetexRule is the rule for HSETEX.
func hsetexRule(x *execution) {
	if !command.IsInteger(x.reply, 1) {
		return
	}
	key := x.args[1]
	if !x.exists(key) && !slices.ContainsFunc(x.keys, func(k store.Event) bool { return k.Before.Exists() }) {
		x.isNew[string(key)] = true // created and deleted at once
	}
	x.emitWrite(key, hash, "hset")
	if event := x.fieldExpiryEvent(2); event != "" {
		x.emitRemoval(key, hash, event)
	}
}

// fieldExpiryEvent returns the event for the expiry option of a successful HGETEX or HSETEX, or "" if it has none.
func (x *execution) fieldExpiryEvent(argsPerField int) string {
	for i := 2; i+1 < len(x.args); i++ {
		n, _ := command.ParseInt(x.args[i+1])
		switch unit := command.ExpireUnitOf(x.args[i]); {
		case command.Is(x.args[i], "FIELDS"):
			i += 1 + int(n)*argsPerField
		case unit == command.NoUnit:
		case n == 0, unit == command.EXAT && n*1000 <= x.context.Now, unit == command.PXAT && n <= x.context.Now:
			return "hdel"
		default:
			return "hexpire"
		}
	}
	return ""
}
