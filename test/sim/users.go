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
	w     *world
	admin int // the client that changes users; 0 if none yet
	count int
	open  string           // the existing user, if any
	gone  map[string]int64 // when each acknowledged deletion was requested
	ever  []string         // every user ever created
	// connectedSince is the time since which each node has been connected to all others, by address. Nodes that are not
	// fully connected are absent.
	whole map[string]int64
	in    int // successful logins
	out   int // failed logins
}

const (
	userPassword = "a password that is long enough"
	// userChangeTimeout is the deadline for a user change. After userChangeMaxWait the change is certainly no longer in
	// flight anywhere.
	usersLimit    = 4 * time.Second
	usersPatience = 30 * time.Second
)

// nextUsers creates or deletes a user if client is the administrator, and otherwise attempts a login.
func (c *clients) nextUsers(client int, random *rand.Rand, p *process, again func()) {
	u := c.w.users
	if u.admin == 0 {
		u.admin = client
	}
	if u.admin != client {
		u.visit(random, p)
		again()
		return
	}
	change := cluster.ChangeUsers{By: "admin", Delete: []string{u.open}}
	if u.open == "" {
		u.count++
		change = cluster.ChangeUsers{By: "admin", Mode: cluster.AccessRequired, Set: []cluster.SetUser{
			{Name: "guest" + strconv.Itoa(u.count), Rules: []string{"on", ">" + userPassword, "~*", "+@all"}},
		}}
	}
	asked, over := c.w.now, false
	end := func(err error) {
		if over {
			return
		}
		over = true
		switch {
		case u.open != "" && err != nil: // retried until acknowledged
		case u.open != "":
			u.deleted(u.open, asked)
		case err == nil:
			u.open = change.Set[0].Name
			u.ever = append(u.ever, u.open)
		}
		again()
	}
	c.w.after(0, p, func() {
		p.node.StartChangeUsers(change, usersLimit, func(_ *cluster.UsersStatus, err error) {
			if !p.dead && !p.m.fs.Stopped() {
				c.w.after(0, nil, func() { end(err) })
			}
		})
	})
	c.w.after(usersPatience, nil, func() { end(errDown) })
}

// recordDeletion records an acknowledged deletion and checks that the running nodes reject the user.
func (u *users) deleted(name string, asked int64) {
	u.w.logf("%s is deleted, asked for at %v", name, time.Duration(asked))
	u.open, u.gone[name] = "", asked
	for _, m := range u.w.machines {
		if m.running() != nil {
			u.judge(m.process, name)
		}
	}
}

// tryRecentUser attempts to log in as one of the three newest users.
func (u *users) visit(random *rand.Rand, p *process) {
	if len(u.ever) > 0 {
		u.judge(p, u.ever[max(0, len(u.ever)-1-random.IntN(3))])
	}
}

func (u *users) judge(p *process, name string) {
	_, letIn := p.node.Users().Login(name, userPassword)
	if !letIn {
		u.out++
		return
	}
	u.in++
	since, connected := u.whole[p.m.name]
	if asked, deleted := u.gone[name]; deleted && connected && since < asked && u.w.oracle.loss.at == 0 {
		u.w.fail("%s lets %s in, who is deleted: that was asked for at %v, and it is connected since %v",
			p.m.name, name, time.Duration(asked), time.Duration(since))
	}
}

// updateConnectivity records which nodes are connected to all others.
func (u *users) look() {
	var up []*process
	for _, m := range u.w.machines {
		if m.process != nil && !m.process.dead && m.process.node != nil {
			up = append(up, m.process)
		}
	}
	for _, p := range up {
		if slices.ContainsFunc(up, func(q *process) bool { return p != q && !q.wire.Linked(p.node.ID()) }) {
			delete(u.whole, p.m.name)
		} else if _, known := u.whole[p.m.name]; !known {
			u.whole[p.m.name] = u.w.now
		}
	}
}

// recordDisconnect records that the connection between a and b broke.
func (u *users) separated(a, b *process) {
	delete(u.whole, a.m.name)
	delete(u.whole, b.m.name)
}

// divergence describes a difference between the nodes' users, or returns "" if there is none.
func (u *users) atRest() string {
	revision := uint64(0)
	for i, m := range u.w.machines {
		n := m.running()
		if n == nil {
			continue
		}
		if now := n.Users().Revision(); i > 0 && revision != now && revision != 0 {
			return m.name + " has other users than those before it"
		} else if now > 0 {
			revision = now
		}
	}
	return ""
}
