package resp

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// removedPasswords lets a cluster client repeat the removal of a password on every master, although all share their users. Removing a
// mistyped password must still fail, so it remembers the recent removals. It is safe for concurrent use.
type removedPasswords struct {
	mu        sync.Mutex
	last      *access.Users
	removedAt map[userPassword]time.Time
}

type userPassword struct{ user, hash string }

// removalLifetime is long enough to repeat a command by hand.
const removalLifetime = 10 * time.Minute

// observe must be called after each change of the users.
func (p *removedPasswords) observe(current func() *access.Users) {
	p.mu.Lock()
	defer p.mu.Unlock()
	users := current()
	if p.last == nil {
		p.last, p.removedAt = users, map[userPassword]time.Time{}
	}
	maps.DeleteFunc(p.removedAt, func(_ userPassword, at time.Time) bool { return time.Since(at) > removalLifetime })
	for _, before := range p.last.All() {
		for _, hash := range before.Passwords() {
			if password := (userPassword{before.Name(), hash}); !password.isIn(users) {
				p.removedAt[password] = time.Now()
			}
		}
	}
	p.last = users
}

func (p userPassword) isIn(users *access.Users) bool {
	u := users.User(p.user)
	return u != nil && slices.Contains(u.Passwords(), p.hash)
}

// repeatable returns rules that also succeed if another node has applied them, or does so first. They add each such password before they
// remove it, which is right whether or not the user still has it.
func (p *removedPasswords) repeatable(user string, rules []string) (out []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.last.User(user)
	needsPassword := u != nil && u.NeedsPassword() // adding a password would undo nopass
	for _, rule := range rules {
		needsPassword = needsPassword && !strings.EqualFold(rule, "nopass")
		hash, removes := strings.CutPrefix(rule, "!")
		if text, ok := strings.CutPrefix(rule, "<"); ok {
			hash, removes = fmt.Sprintf("%x", sha256.Sum256([]byte(text))), true
		}
		if password := (userPassword{user, hash}); removes && needsPassword && (password.isIn(p.last) || !p.removedAt[password].IsZero()) {
			out = append(out, "#"+hash)
		}
		out = append(out, rule)
	}
	return out
}
