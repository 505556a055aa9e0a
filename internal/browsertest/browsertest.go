// Package browsertest drives pages in headless Chromium for tests, with real keys and clicks.
//
// A test fails if its page throws an exception, logs an error, fails to load a file, sends data, or contacts another
// host. It is skipped if Chromium is not installed.
//
// Start reading at Open.
package browsertest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/cdproto/storage"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Keys that are not characters, for Type.
const (
	Enter      = kb.Enter
	Tab        = kb.Tab
	Escape     = kb.Escape
	Backspace  = kb.Backspace
	ArrowUp    = kb.ArrowUp
	ArrowDown  = kb.ArrowDown
	ArrowLeft  = kb.ArrowLeft
	ArrowRight = kb.ArrowRight
)

// Serve serves files, keyed by their path, until the test ends. It returns the address of the root, which ends in a slash.
func Serve(t testing.TB, files map[string][]byte) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.URL.Path
		if strings.HasSuffix(name, "/") {
			name += "index.html"
		}
		content, found := files[strings.TrimPrefix(name, "/")]
		if !found {
			http.NotFound(w, r)
			return
		}
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	}))
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// FileURL returns the file:// address of an absolute path.
func FileURL(path string) string {
	address := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}
	return address.String()
}

// Options describes the visitor's browser. The zero value is a desktop window in light mode.
type Options struct {
	Width         int // window width in pixels; 1280 if zero
	Dark          bool
	ReducedMotion bool
	Print         bool          // emulate the CSS media type "print"
	Timeout       time.Duration // time limit for each Page method call; a minute if zero
}

// Page is the only tab of a browser. Its methods end the test if they fail.
type Page struct {
	t       testing.TB
	ctx     context.Context
	timeout time.Duration

	mu       sync.Mutex // guards the fields below, which the browser's events change
	host     string     // the only host that the page may contact
	requests []string
	problems []string
}

// Open starts a browser with an empty profile and loads the address. The browser is closed when the test ends.
func Open(t testing.TB, address string, options Options) *Page {
	t.Helper()
	program, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is not installed, so the page is not tested")
	}
	flags := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.ExecPath(program),
		chromedp.DisableGPU,
		chromedp.Flag("no-sandbox", os.Geteuid() == 0)) // Chromium refuses to run as root with its sandbox.
	allocator, stopAllocator := chromedp.NewExecAllocator(context.Background(), flags...)
	ctx, stopBrowser := chromedp.NewContext(allocator)
	p := &Page{t: t, ctx: ctx}
	t.Cleanup(func() {
		stopBrowser()
		stopAllocator()
		p.mu.Lock()
		defer p.mu.Unlock()
		assert.Empty(t, p.problems, "problems in the browser")
	})
	require.NoError(t, chromedp.Listen(ctx, p.observe), "starting Chromium")
	p.Emulate(options)
	p.Navigate(address)
	return p
}

// observe handles a browser event. It records network requests, exceptions and logged errors.
func (p *Page) observe(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch event := event.(type) {
	case *runtime.EventExceptionThrown:
		details := event.ExceptionDetails
		text := details.Text
		if details.Exception != nil {
			text = details.Exception.Description
		}
		p.problems = append(p.problems, details.URL+": "+text)
	case *runtime.EventConsoleAPICalled:
		if event.Type == "error" && len(event.Args) > 0 {
			p.problems = append(p.problems, fmt.Sprintf("console.error: %s%s", event.Args[0].Value, event.Args[0].Description))
		}
	case *log.EventEntryAdded:
		if event.Entry.Level == "error" {
			p.problems = append(p.problems, event.Entry.URL+": "+event.Entry.Text)
		}
	case *network.EventRequestWillBeSent:
		p.observeRequest(event.Request)
	}
}

func (p *Page) observeRequest(request *network.Request) {
	address, err := url.Parse(request.URL)
	if err != nil || address.Scheme == "data" || address.Scheme == "blob" {
		return
	}
	p.requests = append(p.requests, request.URL)
	if request.Method != http.MethodGet || address.Host != p.host {
		p.problems = append(p.problems, "forbidden request: "+request.Method+" "+request.URL)
	}
}

// run performs an action within the page's timeout.
func run[T any](p *Page, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(p.ctx, p.timeout)
	defer cancel()
	return chromedp.Run(ctx, action)
}

// call sends a command of the DevTools protocol, and returns its result.
func call[Params, Result any](p *Page, command cdp.Command[Params, Result], params Params) Result {
	p.t.Helper()
	result, err := run(p, func(ctx context.Context, target *chromedp.Target) (Result, error) {
		return cdp.Call(ctx, target, command, params)
	})
	require.NoError(p.t, err, command.Method)
	return result
}

// Do performs an action of chromedp for which Page has no method.
func (p *Page) Do(action chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	_, err := run(p, action)
	require.NoError(p.t, err)
}

// Emulate changes the browser's options without reloading the page.
func (p *Page) Emulate(options Options) {
	p.t.Helper()
	p.timeout = options.Timeout
	if p.timeout == 0 {
		p.timeout = time.Minute
	}
	if options.Width == 0 {
		options.Width = 1280
	}
	scheme := "light"
	if options.Dark {
		scheme = "dark"
	}
	motion := "no-preference"
	if options.ReducedMotion {
		motion = "reduce"
	}
	media := "screen"
	if options.Print {
		media = "print"
	}
	p.Do(chromedp.EmulateViewport(int64(options.Width), 800))
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: media, Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme},
		{Name: "prefers-reduced-motion", Value: motion},
	}})
}

// Navigate loads an address, and waits for the page's load event.
func (p *Page) Navigate(address string) {
	p.t.Helper()
	parsed, err := url.Parse(address)
	require.NoError(p.t, err)
	p.mu.Lock()
	p.host = parsed.Host
	p.requests = nil
	p.mu.Unlock()
	p.Do(chromedp.Navigate(address))
}

// LimitStorage sets how many bytes the current page's host may store in the browser, as a nearly full disk does.
func (p *Page) LimitStorage(bytes float64) {
	p.t.Helper()
	var origin string
	p.Evaluate("location.origin", &origin)
	call(p, storage.OverrideQuotaForOrigin, storage.OverrideQuotaForOriginParams{Origin: origin, QuotaSize: &bytes})
}

// Requests returns the addresses that were requested since the last call of Navigate, except by workers.
func (p *Page) Requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// Evaluate runs JavaScript in the page, and awaits its value if that is a promise. It decodes the value into result, unless
// result is nil.
func (p *Page) Evaluate(script string, result any) {
	p.t.Helper()
	if result == nil {
		p.Do(chromedp.Evaluate[chromedp.Void](script, chromedp.EvalAwaitPromise))
		return
	}
	value, err := run(p, chromedp.Evaluate[[]byte](script, chromedp.EvalAwaitPromise))
	require.NoError(p.t, err, script)
	require.NoError(p.t, json.Unmarshal(value, result), script)
}

// IsTrue reports whether a JavaScript expression is truthy.
func (p *Page) IsTrue(expression string) bool {
	p.t.Helper()
	var holds bool
	p.Evaluate("Boolean("+expression+")", &holds)
	return holds
}

// Wait waits until a JavaScript expression is truthy. Errors count as false, so it can wait across a navigation.
func (p *Page) Wait(expression string) {
	p.t.Helper()
	deadline := time.Now().Add(p.timeout)
	for {
		holds, err := run(p, chromedp.Evaluate[bool]("Boolean("+expression+")"))
		if holds {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("still false after %v: %s\nlast error: %v\nthe page shows:\n%s", p.timeout, expression, err, p.Text("body"))
		}
		time.Sleep(25 * time.Millisecond)
	}
}

// WaitForText waits until the first element that matches a CSS selector shows a text.
func (p *Page) WaitForText(selector, text string) {
	p.t.Helper()
	p.Wait(fmt.Sprintf("document.querySelector(%q).innerText.includes(%q)", selector, text))
}

// Text returns the visible text of the first element that matches a CSS selector.
func (p *Page) Text(selector string) string {
	p.t.Helper()
	var text string
	p.Evaluate(fmt.Sprintf("(found => found.innerText ?? found.textContent)(document.querySelector(%q))", selector), &text)
	return text
}

// Click waits until an element that matches a CSS selector is visible, and clicks the middle of the first such element.
func (p *Page) Click(selector string) {
	p.t.Helper()
	find := fmt.Sprintf("[...document.querySelectorAll(%q)].find(element => element.checkVisibility())", selector)
	p.Wait(find)
	var box struct{ X, Y, Width, Height float64 }
	p.Evaluate(`(element => {
		element.scrollIntoView({block: 'center', behavior: 'instant'})
		return element.getClientRects()[0].toJSON()
	})(`+find+`)`, &box)
	p.Do(chromedp.MouseClickXY(box.X+box.Width/2, box.Y+box.Height/2))
}

// Type presses one key for each character, in the element that has the focus.
func (p *Page) Type(keys string) {
	p.t.Helper()
	p.Do(chromedp.KeyEvent(keys))
}

// TypeWithControl is like Type, but holds the Control key.
func (p *Page) TypeWithControl(keys string) {
	p.t.Helper()
	p.Do(chromedp.KeyEvent(keys, chromedp.KeyModifiers(chromedp.ModifierCtrl)))
}

// ChooseFile selects a file in the file input that matches a CSS selector.
func (p *Page) ChooseFile(selector, path string) {
	p.t.Helper()
	p.Do(chromedp.SetUploadFiles(chromedp.CSS(selector), []string{path}))
}

// AccessibilityTree returns what a screen reader finds in the page: a line "ROLE: NAME" for each node that has a name.
func (p *Page) AccessibilityTree() string {
	p.t.Helper()
	var tree strings.Builder
	for _, node := range call(p, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{}).Nodes {
		role := accessibilityText(node.Role)
		name := accessibilityText(node.Name)
		if !node.Ignored && name != "" && role != "InlineTextBox" { // InlineTextBox nodes only repeat their parent's text, so they are skipped.
			fmt.Fprintf(&tree, "%s: %s\n", role, name)
		}
	}
	return tree.String()
}

// accessibilityText returns a value of the accessibility tree if it is a string, and "" otherwise.
func accessibilityText(value *accessibility.Value) string {
	var text string
	if value == nil || json.Unmarshal(value.Value, &text) != nil {
		return ""
	}
	return text
}

// CheckAccessibility runs axe-core on the page as it is now, and reports each violation as an error of the test. The
// environment variable AXE is the path of axe.min.js; without it, nothing is checked.
func (p *Page) CheckAccessibility() {
	p.t.Helper()
	path := os.Getenv("AXE")
	if path == "" {
		p.t.Log("AXE is not set, so the page's accessibility is not checked")
		return
	}
	if !p.IsTrue("window.axe") {
		script, err := os.ReadFile(path)
		require.NoError(p.t, err)
		p.Evaluate(string(script), nil)
	}
	var violations []string
	p.Evaluate(`axe.run({resultTypes: ['violations'], preload: false}).then(result => result.violations.map(violation =>
		location.pathname + ': ' + violation.nodes[0].html + ': ' + violation.nodes[0].failureSummary))`, &violations)
	assert.Empty(p.t, violations, "axe-core")
}
