package access

import "sync"

// Kicks holds the logins of one node that CLIENT KILL USER ends besides Redis connections: console sessions and watches. The zero value
// is ready to use.
type Kicks struct {
	mu     sync.Mutex
	logins map[*kickable]struct{} // guarded by mu
}

type kickable struct {
	user string
	end  func()
}

// Add registers end to be called once if the user is kicked. The caller must call remove when the login is over, which end may do.
func (k *Kicks) Add(user string, end func()) (remove func()) {
	login := &kickable{user: user, end: end}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.logins == nil {
		k.logins = map[*kickable]struct{}{}
	}
	k.logins[login] = struct{}{}
	return func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		delete(k.logins, login)
	}
}

// Kick ends the logins of a user and returns their number.
func (k *Kicks) Kick(user string) int {
	var kicked []*kickable
	k.mu.Lock()
	for login := range k.logins {
		if login.user == user {
			kicked = append(kicked, login)
			delete(k.logins, login)
		}
	}
	k.mu.Unlock()
	for _, login := range kicked {
		login.end()
	}
	return len(kicked)
}
