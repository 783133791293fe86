package resp

import (
	"net"
	"slices"
)

// Login counts the clients connected as one user. OldHosts lists the hosts of the clients that did not use the newest
// password.
type Login struct {
	User     string
	Clients  int
	OldHosts []string
}

// Logins returns a Login for each user with clients.
func (s *Server) Logins() []Login {
	at, out := map[string]int{}, []Login{}
	for _, c := range s.openConns() {
		name := c.userName()
		i, known := at[name]
		if !known {
			i, at[name] = len(out), len(out)
			out = append(out, Login{User: name})
		}
		out[i].Clients++
		if !c.hasOldPassword() {
			continue
		}
		host, _, err := net.SplitHostPort(c.remote)
		if err != nil {
			host = c.remote
		}
		if !slices.Contains(out[i].OldHosts, host) {
			out[i].OldHosts = append(out[i].OldHosts, host)
		}
	}
	return out
}
