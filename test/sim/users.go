package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// users is the access control workload. One client creates and deletes uniquely named users while the others try to log
// in on random nodes. Once a deletion is acknowledged, every node that has stayed connected since it was requested must
// reject that user.
type users struct {
	w         *world
	admin     int // the client that changes users; 0 if none yet
	count     int
	current   string           // the existing user, if any
	deletedAt map[string]int64 // when each acknowledged deletion was requested
	created   []string         // every user ever created
	// connectedSince is the time since which each node has been connected to all others, by address. Nodes that are not
	// fully connected are absent.
	connectedSince map[string]int64
	accepted       int // successful logins
	rejected       int // failed logins
}

const (
	userPassword = "a password that is long enough"
	// userChangeTimeout is the deadline for a user change. After userChangeMaxWait the change is certainly no longer in
	// flight anywhere.
	userChangeTimeout = 4 * time.Second
	userChangeMaxWait = 30 * time.Second
)

// nextUsers creates or deletes a user if client is the administrator, and otherwise attempts a login.
func (c *clients) nextUsers(client int, random *rand.Rand, p *process, scheduleNext func()) {
	u := c.w.users
	if u.admin == 0 {
		u.admin = client
	}
	if u.admin != client {
		u.tryRecentUser(random, p)
		scheduleNext()
		return
	}
	change := cluster.ChangeUsers{By: "admin", Delete: []string{u.current}}
	if u.current == "" {
		u.count++
		change = cluster.ChangeUsers{By: "admin", Mode: cluster.AccessRequired, Set: []cluster.SetUser{
			{Name: "guest" + strconv.Itoa(u.count), Rules: []string{"on", ">" + userPassword, "~*", "+@all"}},
		}}
	}
	requested, over := c.w.now, false
	end := func(err error) {
		if over {
			return
		}
		over = true
		switch {
		case u.current != "" && err != nil: // retried until acknowledged
		case u.current != "":
			u.recordDeletion(u.current, requested)
		case err == nil:
			u.current = change.Set[0].Name
			u.created = append(u.created, u.current)
		}
		scheduleNext()
	}
	c.w.after(0, p, func() {
		p.node.StartChangeUsers(change, userChangeTimeout, func(_ *cluster.UsersStatus, err error) {
			if !p.dead && !p.m.fs.Stopped() {
				c.w.after(0, nil, func() { end(err) })
			}
		})
	})
	c.w.after(userChangeMaxWait, nil, func() { end(errDown) })
}

// recordDeletion records an acknowledged deletion and checks that the running nodes reject the user.
func (u *users) recordDeletion(name string, requested int64) {
	u.w.logf("%s is deleted, as requested at %v", name, time.Duration(requested))
	u.current, u.deletedAt[name] = "", requested
	for _, m := range u.w.machines {
		if m.running() != nil {
			u.checkLogin(m.process, name)
		}
	}
}

// tryRecentUser attempts to log in as one of the three newest users.
func (u *users) tryRecentUser(random *rand.Rand, p *process) {
	if len(u.created) > 0 {
		u.checkLogin(p, u.created[max(0, len(u.created)-1-random.IntN(3))])
	}
}

func (u *users) checkLogin(p *process, name string) {
	_, accepted := p.node.Users().Login(name, userPassword)
	if !accepted {
		u.rejected++
		return
	}
	u.accepted++
	since, connected := u.connectedSince[p.m.name]
	if requested, deleted := u.deletedAt[name]; deleted && connected && since < requested && u.w.oracle.powerLoss.at == 0 {
		u.w.fail("%s admits the deleted user %s: the deletion was requested at %v, and the node has been connected since %v",
			p.m.name, name, time.Duration(requested), time.Duration(since))
	}
}

// updateConnectivity records which nodes are connected to all others.
func (u *users) updateConnectivity() {
	var up []*process
	for _, m := range u.w.machines {
		if m.process != nil && !m.process.dead && m.process.node != nil {
			up = append(up, m.process)
		}
	}
	for _, p := range up {
		if slices.ContainsFunc(up, func(q *process) bool { return p != q && !q.transport.Linked(p.node.ID()) }) {
			delete(u.connectedSince, p.m.name)
		} else if _, known := u.connectedSince[p.m.name]; !known {
			u.connectedSince[p.m.name] = u.w.now
		}
	}
}

// recordDisconnect records that the connection between a and b broke.
func (u *users) recordDisconnect(a, b *process) {
	delete(u.connectedSince, a.m.name)
	delete(u.connectedSince, b.m.name)
}

// divergence describes a difference between the nodes' users, or returns "" if there is none.
func (u *users) divergence() string {
	revision := uint64(0)
	for i, m := range u.w.machines {
		n := m.running()
		if n == nil {
			continue
		}
		if now := n.Users().Revision(); i > 0 && revision != now && revision != 0 {
			return m.name + " has a different user list than the previous nodes"
		} else if now > 0 {
			revision = now
		}
	}
	return ""
}
