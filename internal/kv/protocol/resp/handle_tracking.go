package resp

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// trackingOptions holds the arguments of CLIENT TRACKING. The error messages match Redis.
type trackingOptions struct {
	redirect                         uint64
	prefixes                         []string
	broadcast, optIn, optOut, noLoop bool
}

func (c *conn) parseTracking(args [][]byte) (o trackingOptions, errMsg string) {
	for i := 0; i < len(args); i++ {
		hasMore := i+1 < len(args)
		switch {
		case is(args[i], "REDIRECT") && hasMore:
			i++
			if o.redirect != 0 {
				return o, "ERR A client can only redirect to a single other client"
			}
			id, ok := command.ParseInt(args[i])
			if !ok {
				return o, command.ErrNotInteger
			}
			if c.server.openConn(uint64(id)) == nil {
				return o, "ERR The client ID you want redirect to does not exist"
			}
			o.redirect = uint64(id)
		case is(args[i], "PREFIX") && hasMore:
			i++
			o.prefixes = append(o.prefixes, string(args[i]))
		case is(args[i], "BCAST"):
			o.broadcast = true
		case is(args[i], "OPTIN"):
			o.optIn = true
		case is(args[i], "OPTOUT"):
			o.optOut = true
		case is(args[i], "NOLOOP"):
			o.noLoop = true
		default:
			return o, command.ErrSyntax
		}
	}
	return o, ""
}

// validate returns an error reply if the options conflict with each other or with the previous state.
func (o *trackingOptions) validate(before *trackingState) string {
	switch {
	case len(o.prefixes) > maxTrackedPrefixes, before != nil && len(before.prefixes)+len(o.prefixes) > maxTrackedPrefixes:
		return "ERR a connection can track at most " + strconv.Itoa(maxTrackedPrefixes) + " prefixes: use shorter ones, which cover more keys"
	case !o.broadcast && len(o.prefixes) > 0:
		return "ERR PREFIX option requires BCAST mode to be enabled"
	case before != nil && before.broadcast != o.broadcast:
		return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	case o.broadcast && (o.optIn || o.optOut):
		return "ERR OPTIN and OPTOUT are not compatible with BCAST"
	case o.optIn && o.optOut:
		return "ERR You can't specify both OPTIN mode and OPTOUT mode"
	case before != nil && (o.optIn && before.optOut || o.optOut && before.optIn):
		return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	}
	for i, prefix := range o.prefixes {
		if before != nil {
			for _, other := range before.prefixes {
				if overlap(prefix, other) {
					return "ERR Prefix '" + prefix + "' overlaps with an existing prefix '" + other + "'. Prefixes for a single client must not overlap."
				}
			}
		}
		for _, other := range o.prefixes[i+1:] {
			if overlap(prefix, other) {
				return "ERR Prefix '" + prefix + "' overlaps with another provided prefix '" + other +
					"'. Prefixes for a single client must not overlap."
			}
		}
	}
	return ""
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// checkTracking parses and validates CLIENT TRACKING, given the previous state.
func (c *conn) checkTracking(args [][]byte, before *trackingState) (o trackingOptions, isOn bool, errMsg string) {
	o, errMsg = c.parseTracking(args[3:])
	switch isOn = is(args[2], "ON"); {
	case errMsg != "":
	case !isOn && !is(args[2], "OFF"):
		errMsg = command.ErrSyntax
	case isOn && c.server.tracker == nil:
		errMsg = "ERR unknown subcommand 'TRACKING ON': this server does not track changes"
	case isOn:
		errMsg = o.validate(before)
	}
	return o, isOn, errMsg
}

// CLIENT TRACKING ON | OFF [option ...]
func clientTracking(c *conn, args [][]byte, r *command.Reply) {
	o, isOn, errMsg := c.checkTracking(args, c.tracking)
	if errMsg != "" {
		r.Error(errMsg)
		return
	}
	if !isOn {
		c.stopTracking()
		r.OK()
		return
	}
	c.startTracking(&o)
	if t := c.tracking; t.broadcast {
		if c.replyAsync(r, func(r *command.Reply) { t.client.Listen(t.prefixes); r.OK() }) {
			return
		}
		c.stopTracking()
		r.Error("ERR BCAST cannot be enabled inside MULTI: send the command separately")
		return
	}
	r.OK()
}

// newTrackingState returns the state after CLIENT TRACKING ON. It keeps the previous state's client, if any, and so the keys read
// so far.
func (c *conn) newTrackingState(o *trackingOptions, before *trackingState) *trackingState {
	t := &trackingState{
		conn: c, redirect: o.redirect, broadcast: o.broadcast, optIn: o.optIn, optOut: o.optOut, noLoop: o.noLoop, prefixes: o.prefixes,
	}
	if before != nil {
		t.prefixes = append(slices.Clone(before.prefixes), o.prefixes...)
		t.cachingSet, t.client = before.cachingSet, before.client
	}
	if t.broadcast && len(t.prefixes) == 0 {
		t.prefixes = []string{""}
	}
	return t
}

func (c *conn) startTracking(o *trackingOptions) {
	t := c.newTrackingState(o, c.tracking)
	if t.client == nil {
		t.client = c.server.tracker.Add(t.clientOptions())
	} else {
		t.client.SetOptions(t.clientOptions())
	}
	c.tracking = t
	c.sharedTracking.Store(t)
}

// CLIENT TRACKINGINFO
func clientTrackingInfo(c *conn, _ [][]byte, r *command.Reply) {
	t, flags := c.tracking, []string{"off"}
	redirect, prefixes := int64(-1), []string(nil)
	if t != nil {
		flags, redirect, prefixes = t.flags(), int64(t.redirect), slices.Sorted(slices.Values(t.prefixes))
	}
	r.Map(3)
	r.BulkString("flags")
	r.Set(len(flags))
	for _, f := range flags {
		r.BulkString(f)
	}
	r.BulkString("redirect")
	r.Int(redirect)
	r.BulkString("prefixes")
	r.Array(len(prefixes))
	for _, p := range prefixes {
		r.BulkString(p)
	}
}

// flags returns the flags that CLIENT TRACKINGINFO reports.
func (t *trackingState) flags() []string {
	flags := []string{"on"}
	for _, f := range []struct {
		is   bool
		name string
	}{
		{t.broadcast, "bcast"}, {t.optIn, "optin"}, {t.optIn && t.cachingSet, "caching-yes"}, {t.optOut, "optout"},
		{t.optOut && t.cachingSet, "caching-no"},
		{t.noLoop, "noloop"}, {t.redirectBroken.Load(), "broken_redirect"},
	} {
		if f.is {
			flags = append(flags, f.name)
		}
	}
	return flags
}

// CLIENT GETREDIR
func clientGetRedir(c *conn, _ [][]byte, r *command.Reply) {
	if c.tracking == nil {
		r.Int(-1)
		return
	}
	r.Int(int64(c.tracking.redirect))
}

// CLIENT CACHING YES | NO
func clientCaching(c *conn, args [][]byte, r *command.Reply) {
	t := c.tracking
	switch {
	case t == nil:
		r.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case is(args[2], "YES") && !t.optIn:
		r.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case is(args[2], "NO") && !t.optOut:
		r.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	case is(args[2], "YES"), is(args[2], "NO"):
		t.cachingSet = true
		r.OK()
	default:
		syntaxError(r)
	}
}
