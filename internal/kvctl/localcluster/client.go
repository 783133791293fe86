package localcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/nodehttp"
)

// noKeepAlive opens a new connection for every call. If the cluster has exited, a reused connection fails with
// EOF, which leaves it unknown whether a change was applied, whereas a new connection is refused.
var noKeepAlive = &http.Transport{DisableKeepAlives: true}

// Client inspects and changes a Cluster that runs in another process.
type Client struct {
	dir  string
	info controlInfo
}

// ErrNotRunning means that no Cluster is running in the directory.
var ErrNotRunning = errors.New("no cluster is running")

// Connect returns a client for the Cluster running in dir, or else ErrNotRunning.
func Connect(dir string) (*Client, error) {
	b, err := os.ReadFile(filepath.Join(dir, controlFile))
	if errors.Is(err, fs.ErrNotExist) {
		if err := checkNotNodeDir(dir); err != nil {
			return nil, fmt.Errorf("%w there, because %w", ErrNotRunning, err)
		}
		return nil, fmt.Errorf("%w in %s: start one with %s", ErrNotRunning, dir, startCommand(dir))
	}
	if err != nil {
		return nil, err
	}
	c := &Client{dir: dir}
	if err := json.Unmarshal(b, &c.info); err != nil {
		return nil, fmt.Errorf("read %s: %w", filepath.Join(dir, controlFile), err)
	}
	if c.info.isCopiedTo(dir) {
		return nil, fmt.Errorf("%w in %s, which is a copy of %s: start it with kvctl local --dir %[2]s --drill and another --port",
			ErrNotRunning, dir, c.info.Dir)
	}
	return c, nil
}

// Status calls Cluster.Status.
func (c *Client) Status(ctx context.Context) (Status, error) {
	var s Status
	err := c.do(ctx, http.MethodGet, "/status", nil, &s)
	return s, err
}

// AddNode calls Cluster.AddNode.
func (c *Client) AddNode(ctx context.Context, n NewNode) error {
	return c.do(ctx, http.MethodPost, "/nodes", n, nil)
}

// RemoveNode calls Cluster.RemoveNode.
func (c *Client) RemoveNode(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodPost, "/nodes/"+url.PathEscape(name)+"/leave", struct{}{}, nil)
}

// SetReplicationFactor calls Cluster.SetReplicationFactor.
func (c *Client) SetReplicationFactor(ctx context.Context, n int) error {
	return c.do(ctx, http.MethodPost, "/replication-factor", setting[int]{n}, nil)
}

// SetGoal calls Cluster.SetGoal.
func (c *Client) SetGoal(ctx context.Context, goal coordinator.Goal) error {
	return c.do(ctx, http.MethodPost, "/goal", setting[coordinator.Goal]{goal}, nil)
}

// SetDatabases calls Cluster.SetDatabases.
func (c *Client) SetDatabases(ctx context.Context, layout ring.Layout) error {
	return c.do(ctx, http.MethodPost, "/databases", setting[ring.Layout]{layout}, nil)
}

// SetKeyGroups calls Cluster.SetKeyGroups.
func (c *Client) SetKeyGroups(ctx context.Context, rules []string) error {
	return c.do(ctx, http.MethodPost, "/key-groups", setting[[]string]{rules}, nil)
}

// SetHoldFormat calls Cluster.SetHoldFormat.
func (c *Client) SetHoldFormat(ctx context.Context, hold bool) error {
	return c.do(ctx, http.MethodPost, "/hold-format", setting[bool]{hold}, nil)
}

// SetFollowAddress calls Cluster.SetFollowAddress.
func (c *Client) SetFollowAddress(ctx context.Context, address string) error {
	return c.do(ctx, http.MethodPost, "/follow", followAddress{address}, nil)
}

// ConfirmRecovery calls Cluster.ConfirmRecovery.
func (c *Client) ConfirmRecovery(ctx context.Context, id string) error {
	return c.do(ctx, http.MethodPost, "/recover", confirmedRecovery{id}, nil)
}

// Rebalance calls Cluster.Rebalance.
func (c *Client) Rebalance(ctx context.Context) error {
	return c.do(ctx, http.MethodPost, "/rebalance", struct{}{}, nil)
}

func (c *Client) do(ctx context.Context, method, path string, body, into any) error {
	control := nodehttp.Caller{
		URL: "http://" + c.info.Address, Transport: noKeepAlive, Header: http.Header{"Authorization": {"Bearer " + c.info.Token}},
		Refusal: c.refusal,
	}
	err := control.Call(ctx, method, path, body, into)
	if errors.Is(err, syscall.ECONNREFUSED) {
		// The control file was left behind by a killed process.
		return fmt.Errorf("%w in %s anymore: restart it with %s", ErrNotRunning, c.dir, startCommand(c.dir))
	}
	return err
}

// refusal returns the error for a response that reports a failure.
func (c *Client) refusal(response *http.Response, body []byte) error {
	var refusal controlError
	switch {
	case json.Unmarshal(body, &refusal) == nil:
		return errors.New(refusal.Error)
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("the kvctl that runs the cluster in %s is too old for this command: restart it with this version", c.dir)
	}
	return fmt.Errorf("%s %s: %s", response.Request.Method, response.Request.URL.Path, response.Status)
}
