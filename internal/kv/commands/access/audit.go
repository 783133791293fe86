package access

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Audit records logins and denied requests on all ports of a node, for the log, ACL LOG and metrics. It also throttles
// password guessing. It is safe for concurrent use.
type Audit struct {
	// LogLogins enables logging of successful logins in addition to failed ones.
	LogLogins bool

	logger     *slog.Logger
	logLimiter *rate.Limiter
	throttle   loginThrottle

	mu              sync.Mutex
	suppressed      int // log lines dropped by logLimiter; guarded by mu
	logins          map[Login]uint64
	denied          map[Reason]uint64
	plaintextLogins uint64 // logins without TLS
	nextID          int64
	entries         []Entry // newest first
	maxEntries      int
}

// Login holds the labels by which logins are counted.
type Login struct {
	User   string // "other" beyond the first hundred users, and for unknown names
	Result string // "ok" or "failed"
}

// Entry is an entry of ACL LOG.
type Entry struct {
	ID      int64
	Count   int
	Reason  Reason
	Context string // "toplevel", "multi", "lua" or the protocol
	Object  string // the command, key, channel or database
	User    string
	Client  string // as CLIENT LIST describes it
	Created time.Time
	Updated time.Time
}

// Source describes the origin of a request.
type Source struct {
	Address   string
	Plaintext bool          // no TLS, so the password was exposed on the network
	Context   string        // see Entry
	Client    func() string // see Entry; called only if it is needed
}

const (
	linesPerSecond = 10
	countedUsers   = 100
	otherUsers     = "other"
	// unknownUser replaces a name that matches no user. Such a name is never shown, because it is often a misplaced
	// password, as in redis://password@host.
	unknownUser = "(unknown)"

	defaultEntries = 128
	maxShown       = 64 // maximum length of a client-supplied name in an entry
	groupEntries   = 10 // number of recent entries searched for a duplicate
	groupTime      = time.Minute
)

// NewAudit returns an empty Audit that writes to logger.
func NewAudit(logger *slog.Logger) *Audit {
	return &Audit{
		logger: logger.With("audit", true), logLimiter: rate.NewLimiter(linesPerSecond, linesPerSecond),
		throttle: loginThrottle{hash: newSecretHash()},
		logins:   map[Login]uint64{}, denied: map[Reason]uint64{}, maxEntries: defaultEntries,
	}
}

// LoggedIn records a successful login.
func (a *Audit) LoggedIn(u *User, from Source) {
	a.countLogin(u.name, "ok", from)
	if a.LogLogins {
		a.logger.Info("a client has logged in", "user", u.name, "address", from.Address)
	}
}

// LoginFailed records a login with a wrong name or password, or as a disabled user. It returns how long the caller
// should delay the reply, which it must do without blocking other clients.
func (a *Audit) LoginFailed(users *Users, name string, from Source) time.Duration {
	known := unknownUser
	if users.User(name) != nil {
		known = name
	}
	a.countLogin(known, "failed", from)
	a.record(&Denied{User: known, Reason: ReasonAuth, Command: "auth"}, from)
	a.warn("a login failed", "user", known, "address", from.Address)
	return a.throttle.failed(from.Address, name, time.Now())
}

// Denied records a request that the user has no permission for.
func (a *Audit) Denied(d *Denied, from Source) {
	a.record(d, from)
	a.warn("a command was refused", "user", d.User, "reason", d.Reason, "command", d.Command, "address", from.Address)
}

// CountUnauthenticated counts a request that was rejected because the client had not logged in.
func (a *Audit) CountUnauthenticated() {
	a.mu.Lock()
	a.denied["login"]++
	a.mu.Unlock()
}

// Changed logs an applied change of the user list. Rules in attributes must be redacted.
func (a *Audit) Changed(message, by string, revision uint64, attributes ...any) {
	a.logger.Info(message, append([]any{"by", by, "revision", revision}, attributes...)...)
}

// warn logs a rate-limited warning. The next line that is logged reports how many were suppressed.
func (a *Audit) warn(message string, attributes ...any) {
	a.mu.Lock()
	if !a.logLimiter.Allow() {
		a.suppressed++
		a.mu.Unlock()
		return
	}
	suppressed := a.suppressed
	a.suppressed = 0
	a.mu.Unlock()
	if suppressed > 0 {
		attributes = append(attributes, "othersNotLogged", suppressed)
	}
	a.logger.Warn(message, attributes...)
}

func (a *Audit) countLogin(user, result string, from Source) {
	if user == unknownUser {
		user = otherUsers
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if from.Plaintext {
		a.plaintextLogins++
	}
	if l := (Login{user, result}); a.logins[l] > 0 || len(a.logins) < 2*countedUsers {
		a.logins[l]++
	} else {
		a.logins[Login{otherUsers, result}]++
	}
}

// record counts a denial and adds it to ACL LOG, merging it with a recent identical entry if there is one.
func (a *Audit) record(d *Denied, from Source) {
	e := Entry{Count: 1, Reason: d.Reason, Context: from.Context, Object: d.Command, User: d.User, Created: time.Now()}
	if d.Reason == ReasonKey && !d.AllKeys {
		e.Object = truncate(d.Key)
	}
	if d.Reason == ReasonChannel {
		e.Object = truncate(d.Channel)
	}
	if d.Database != "" {
		e.Object = d.Database
	}
	e.Updated = e.Created
	a.mu.Lock()
	defer a.mu.Unlock()
	a.denied[d.Reason]++
	for i := range a.entries[:min(groupEntries, len(a.entries))] {
		o := &a.entries[i]
		if o.Reason != e.Reason || o.Context != e.Context || o.Object != e.Object || o.User != e.User || e.Created.Sub(o.Updated) > groupTime {
			continue
		}
		o.Count++
		o.Updated = e.Updated
		newest := *o
		copy(a.entries[1:i+1], a.entries[:i])
		a.entries[0] = newest
		return
	}
	e.Client = from.Client()
	e.ID = a.nextID
	a.nextID++
	a.entries = slices.Insert(a.entries, 0, e)[:min(len(a.entries)+1, a.maxEntries)]
}

func truncate(text string) string {
	if len(text) <= maxShown {
		return text
	}
	return text[:maxShown] + "..."
}

// Entries returns the entries of ACL LOG, the newest first.
func (a *Audit) Entries() []Entry {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.entries)
}

// MaxEntries returns the number of entries that ACL LOG keeps.
func (a *Audit) MaxEntries() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.maxEntries
}

// SetMaxEntries changes that number, and drops the oldest entries beyond it.
func (a *Audit) SetMaxEntries(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.maxEntries, a.entries = n, a.entries[:min(len(a.entries), n)]
}

// Reset clears the entries of ACL LOG.
func (a *Audit) Reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.entries = nil
}

// PlaintextLogins returns the number of logins without TLS.
func (a *Audit) PlaintextLogins() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.plaintextLogins
}

// Counts returns the login counts and the denial counts by reason.
func (a *Audit) Counts() (logins map[Login]uint64, denied map[Reason]uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.logins), maps.Clone(a.denied)
}

// RedactedRulesString formats rules for logging, with passwords redacted.
func RedactedRulesString(rules []string) string { return strings.Join(RedactRules(rules), " ") }
