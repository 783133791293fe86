package exposure

import (
	"fmt"
	"sync"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/exposure/probe"
)

var routes = sync.OnceValues(func() ([]string, error) { return probe.Routes(repository) })

// openings returns what the machine is allowed to do on a server without credentials, such as "7000 GET /admin/status". It tries Redis
// commands and HTTP requests on each port, with and without TLS.
func (m *machine) openings(server *machine) (found []string) {
	ports := server.ports()
	require.NotEmpty(m.t, ports)
	paths, err := routes()
	require.NoError(m.t, err)
	for _, port := range ports {
		result, err := probe.Client{Dial: m.dial, Routes: paths}.Try(m.t.Context(), server.at(port))
		require.NoError(m.t, err)
		for _, what := range result.Accepted {
			found = append(found, fmt.Sprint(port, " ", what))
		}
	}
	return found
}
