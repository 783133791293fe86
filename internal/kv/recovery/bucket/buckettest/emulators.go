package buckettest

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/test/ports"
)

// The storage account of an Azure server.
const (
	AzureAccount = "acme"
	AzureKey     = "dGhlIGtleSBvZiB0aGUgdGVzdHM="
)

// Service starts a Server with a new bucket.
type Service func(testing.TB) *Server

// ForEachService runs a subtest for S3, and for each emulator that `make stores` names in the environment.
func ForEachService(t *testing.T, test func(*testing.T, Service)) {
	t.Run("S3", func(t *testing.T) { test(t, New) })
	if program := os.Getenv("RINGKV_FAKE_GCS_SERVER"); program != "" {
		t.Run("Google", func(t *testing.T) { test(t, startGCS(t, program)) })
	}
	if program := os.Getenv("RINGKV_AZURITE"); program != "" {
		t.Run("Azure", func(t *testing.T) { test(t, startAzurite(t, program)) })
	}
}

func startGCS(t *testing.T, program string) Service {
	emulator := start(t, exec.Command(program, "-scheme=http", "-backend=memory", "-log-level=error", "-host=127.0.0.1", "-port"))
	return func(t testing.TB) *Server {
		name := strings.ToLower(rand.Text())
		s := serve(t, "gs://"+name, &partsOnce{next: emulator, replies: map[string]*httptest.ResponseRecorder{}})
		response, err := http.Post(s.Options.Endpoint+"/storage/v1/b", "application/json", strings.NewReader(`{"name":"`+name+`"}`))
		require.NoError(t, err)
		defer response.Body.Close()
		require.Equal(t, http.StatusOK, response.StatusCode)
		return s
	}
}

func startAzurite(t *testing.T, program string) Service {
	cmd := exec.Command(program, "--disableTelemetry", "--inMemoryPersistence", "--skipApiVersionCheck", "--silent",
		"--blobHost", "127.0.0.1", "--blobPort")
	cmd.Env = append(os.Environ(), "AZURITE_ACCOUNTS="+AzureAccount+":"+AzureKey)
	emulator := start(t, cmd)
	return func(t testing.TB) *Server {
		name := strings.ToLower(rand.Text())
		s := serve(t, "azblob://"+name, emulator)
		s.Options.Endpoint += "/" + AzureAccount
		require.NoError(t, os.WriteFile(filepath.Join(s.Options.Credentials, "AZURE_STORAGE_KEY"), []byte(AzureKey), 0o600))
		c, err := container.NewClientFromConnectionString(
			"AccountName="+AzureAccount+";AccountKey="+AzureKey+";BlobEndpoint="+s.Options.Endpoint, name, nil)
		require.NoError(t, err)
		_, err = c.Create(t.Context(), nil)
		require.NoError(t, err)
		return s
	}
}

// start runs an emulator until the test ends, with a port as its last argument, and returns a proxy for it.
func start(t *testing.T, cmd *exec.Cmd) http.Handler {
	reserved, err := ports.Reserve()
	require.NoError(t, err)
	t.Cleanup(reserved.Release)
	_, port, _ := net.SplitHostPort(reserved.Address)
	cmd.Args, cmd.Dir, cmd.Stderr = append(cmd.Args, port), t.TempDir(), t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", reserved.Address)
		return err == nil && conn.Close() == nil
	}, time.Minute, 20*time.Millisecond, "%s does not listen", cmd.Path)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: reserved.Address})
	proxy.Transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	proxy.ErrorLog = log.New(io.Discard, "", 0) // the loser of a hedged request is canceled
	return proxy
}

func serve(t testing.TB, bucketURL string, handler http.Handler) *Server {
	s := &Server{handler: handler}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.Options = bucket.Options{URL: bucketURL, Endpoint: server.URL, Credentials: t.TempDir()}
	return s
}

// partsOnce corrects fake-gcs-server, which appends a repeated part of a resumable upload and forgets a finished upload. Google ignores
// bytes that it has stored already.
type partsOnce struct {
	next http.Handler

	mu      sync.Mutex
	replies map[string]*httptest.ResponseRecorder // by upload and range; guarded by mu
}

func (p *partsOnce) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	upload := r.URL.Query().Get("upload_id")
	if upload == "" {
		p.next.ServeHTTP(w, r)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	part := upload + r.Header.Get("Content-Range")
	if p.replies[part] == nil {
		r = r.WithContext(context.WithoutCancel(r.Context()))
		p.replies[part], r.Body = httptest.NewRecorder(), io.NopCloser(bytes.NewReader(body))
		p.next.ServeHTTP(p.replies[part], r)
	}
	reply := p.replies[part]
	maps.Copy(w.Header(), reply.Header())
	w.WriteHeader(reply.Code)
	_, _ = w.Write(reply.Body.Bytes())
}
