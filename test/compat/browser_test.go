package compat

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// browser is a page in a real Chromium.
type browser struct {
	t    *testing.T
	ctx  context.Context
	base string // URL of the only server the page may contact

	mu       sync.Mutex
	problems []string // errors and external requests; guarded by mu
}

// openBrowser starts a dedicated Chromium that should contact only base.
func openBrowser(t *testing.T, base string) *browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		skipMissing(t, "there is no browser (Debian package chromium)")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*waitTimeout) // allow for a busy machine
	t.Cleanup(cancel)
	ctx, stop := chromedp.NewExecAllocator(ctx, chromedp.ExecPath(path), chromedp.UserDataDir(t.TempDir()), chromedp.Headless,
		chromedp.DisableGPU, chromedp.NoFirstRun,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-background-networking", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-sync", true), chromedp.Flag("no-sandbox", os.Getuid() == 0))
	t.Cleanup(stop)
	ctx, end := chromedp.NewContext(ctx)
	t.Cleanup(end)
	b := &browser{t: t, ctx: ctx, base: base}
	require.NoError(t, chromedp.Listen(ctx, b.handleEvent))
	_, err = chromedp.Call(ctx, network.Enable, network.EnableParams{})
	require.NoError(t, err)
	_, err = chromedp.Call(ctx, runtime.Enable, cdp.Empty{})
	require.NoError(t, err)
	_, err = chromedp.Call(ctx, log.Enable, cdp.Empty{})
	require.NoError(t, err)
	return b
}

// handleEvent records exceptions, log entries and requests to other servers as problems.
func (b *browser) handleEvent(event any) {
	wrong := ""
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		if !strings.HasPrefix(e.Request.URL, b.base) {
			wrong = "it asks " + e.Request.URL
		}
	case *runtime.EventExceptionThrown:
		wrong = e.ExceptionDetails.Text
		if e.ExceptionDetails.Exception != nil {
			wrong += " " + e.ExceptionDetails.Exception.Description
		}
	case *log.EventEntryAdded:
		if e.Entry.Source != log.EntrySourceNetwork { // HTTP errors such as 412 are expected
			wrong = e.Entry.Text
		}
	}
	if wrong != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.problems = append(b.problems, wrong)
	}
}

// evaluate runs JavaScript and returns its result, awaiting it if it is a promise.
func evaluate[T any](b *browser, script string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script, func(p *runtime.EvaluateParams) { p.AwaitPromise = new(true) }))
	require.NoError(b.t, err, "%.300s", script)
	return v
}

// await waits until an expression is true.
func (b *browser) await(within time.Duration, expression string) {
	b.t.Helper()
	end := time.Now().Add(within)
	for !evaluate[bool](b, "Boolean("+expression+")") {
		if time.Now().After(end) {
			require.Fail(b.t, "timed out waiting for the page", "%s\nafter %s: %s\n%s", expression, within,
				evaluate[string](b, "document.body.innerText"), b.problems)
		}
		time.Sleep(20 * time.Millisecond) // poll interval
	}
}

// open loads a page with the given viewport width and color scheme.
func (b *browser) open(page string, width int64, scheme string) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	require.NoError(b.t, err)
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(width, 860), chromedp.Navigate(b.base+"/"+page)))
}

// click clicks the first element that matches selector.
func (b *browser) click(selector string) {
	b.t.Helper()
	b.await(waitTimeout, "document.querySelector(`"+selector+"`)")
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.Click(chromedp.CSS(selector))))
}

// enter replaces the contents of a field by typing text.
func (b *browser) enter(selector, text string) {
	b.t.Helper()
	b.await(waitTimeout, "document.querySelector(`"+selector+"`)")
	evaluate[any](b, "document.querySelector(`"+selector+"`).select()")
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.SendKeys(chromedp.CSS(selector), text)))
}

// checkAccessibility runs the automated WCAG AA checks and verifies that the page fits the viewport.
func (b *browser) checkAccessibility(axe, page string) {
	b.t.Helper()
	if !evaluate[bool](b, "Boolean(window.axe)") {
		evaluate[any](b, axe+"\n;undefined")
	}
	found := evaluate[string](b, `axe.run(document).then((r) => r.violations.map((v) => v.id + ": " + v.help + "\n`+
		`" + v.nodes.map((n) => "  " + n.html.slice(0, 200) + " " + n.failureSummary).join("\n")).join("\n"))`)
	assert.Empty(b.t, found, page)
	assert.LessOrEqual(b.t, evaluate[int](b, "document.documentElement.scrollWidth - innerWidth"), 0, "%s is wider than the screen", page)
}
