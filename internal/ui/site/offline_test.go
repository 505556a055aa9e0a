package site

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/thorough"
)

// largeFileSize is the size in bytes of large.data, which takes the place of the engine in these tests.
const largeFileSize = 8_000_000

// writeOfflineSite writes the shared small site to a folder, with large.data and with a file note.txt that has the given text.
func writeOfflineSite(t *testing.T, folder, note string) {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	small, err := sharedSmallSite()
	require.NoError(t, err)
	w := *small
	w.files = maps.Clone(small.files)
	delete(w.files, serviceWorkerFile)
	w.files["large.data"] = bytes.Repeat([]byte{'x'}, largeFileSize)
	w.files["note.txt"] = []byte(note)
	require.NoError(t, w.writeServiceWorker())
	require.NoError(t, writeSite(folder, w.files))
}

// serveLikeAStaticHost serves a folder as hosting services do. It redirects index.html, and the name of a folder without a
// slash, to the folder. It also lets browsers use their copy of a file for ten minutes.
func serveLikeAStaticHost(t *testing.T, folder string) *httptest.Server {
	files := http.FileServer(http.Dir(folder))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=600")
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server
}

// openWithServiceWorker opens a page, and waits until its requests go through the service worker.
func openWithServiceWorker(t *testing.T, address string) *browsertest.Page {
	t.Helper()
	page := browsertest.Open(t, address, browsertest.Options{})
	page.Wait(`navigator.serviceWorker.controller`)
	return page
}

// keepWholeSite presses the button that caches the site, and returns the last message beside it.
func keepWholeSite(page *browsertest.Page) string {
	page.Click("#keep-offline button")
	page.Wait(`/is kept|stopped/.test(document.querySelector('#keep-offline [role=status]').innerText)`)
	return page.Text("#keep-offline [role=status]")
}

// fetchText returns a file as the page's scripts would get it.
func fetchText(page *browsertest.Page, address string) string {
	var text string
	page.Evaluate(fmt.Sprintf(`fetch(%q).then(response => response.text())`, address), &text)
	return text
}

func TestAKeptSiteWorksWithoutItsServer(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "")
	server := serveLikeAStaticHost(t, folder)
	page := openWithServiceWorker(t, server.URL+"/course/")
	require.Equal(t, "The whole site is kept.", keepWholeSite(page))

	server.Close()
	page.Navigate(server.URL + "/scenarios/node-failure/index.html?embed")
	page.WaitForText("main", "has the Lease") // Only the stage, which a script draws, says this.
}

func TestAVisitedFileIsAvailableWithoutItsServer(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "visited")
	server := serveLikeAStaticHost(t, folder)
	page := openWithServiceWorker(t, server.URL+"/course/")
	fetchText(page, "/note.txt")
	page.Wait(`caches.match('/note.txt').then(cached => window.isCached = Boolean(cached)) && window.isCached`)

	server.Close()
	assert.Equal(t, "visited", fetchText(page, "/note.txt"))
}

func TestAFileThatKsimDidNotGenerateIsNeverStale(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "")
	server := serveLikeAStaticHost(t, folder)
	page := openWithServiceWorker(t, server.URL+"/course/")
	for i, day := range []string{"Monday", "Friday"} {
		path := filepath.Join(folder, "exam-day.txt")
		require.NoError(t, os.WriteFile(path, []byte(day), 0o644))
		require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(time.Duration(i)*time.Minute)))
		assert.Equal(t, day, fetchText(page, "/exam-day.txt"))
		page.Wait(fmt.Sprintf(`caches.match('/exam-day.txt').then(async file => window.day = await file?.text()) && window.day === %q`, day))
	}
	server.Close()
	assert.Equal(t, "Friday", fetchText(page, "/exam-day.txt"))
}

func TestANewVersionIsAnnouncedAndKeptLikeTheOldOne(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "old")
	server := serveLikeAStaticHost(t, folder)
	page := openWithServiceWorker(t, server.URL+"/course/")
	require.Equal(t, "The whole site is kept.", keepWholeSite(page))
	page.Navigate(server.URL + "/course/")
	assert.NotContains(t, page.Text("main"), "older copy")

	writeOfflineSite(t, folder, "new")
	for _, name := range []string{serviceWorkerFile, "note.txt"} { // HTTP compares the times of files in whole seconds.
		require.NoError(t, os.Chtimes(filepath.Join(folder, name), time.Time{}, time.Now().Add(time.Minute)))
	}
	page.Evaluate(`navigator.serviceWorker.ready.then(found => found.update())`, nil)
	page.WaitForText("main", "you are seeing an older copy")
	server.Close()
	assert.Equal(t, "new", fetchText(page, "/note.txt"))
}

func TestAKeptSiteSurvivesAFailedUpdate(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "old")
	var isFailing atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isFailing.Load() && r.URL.Path == "/large.data" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		http.FileServer(http.Dir(folder)).ServeHTTP(w, r)
	}))
	defer server.Close()
	page := openWithServiceWorker(t, server.URL+"/course/")
	require.Equal(t, "The whole site is kept.", keepWholeSite(page))

	isFailing.Store(true)
	writeOfflineSite(t, folder, "new")
	require.NoError(t, os.Chtimes(filepath.Join(folder, serviceWorkerFile), time.Time{}, time.Now().Add(time.Minute)))
	page.Evaluate(`navigator.serviceWorker.ready.then(found => {
		found.onupdatefound = () => { window.newWorker = found.installing }
		return found.update()
	})`, nil)
	page.Wait(`['redundant', 'activated'].includes(window.newWorker?.state)`)
	server.Close()
	assert.Equal(t, "old", fetchText(page, "/note.txt"))
}

func TestSitesOnOneHostKeepTheirOwnResults(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, filepath.Join(folder, "spring"), "")
	writeOfflineSite(t, filepath.Join(folder, "autumn"), "")
	server := serveLikeAStaticHost(t, folder)
	page := browsertest.Open(t, server.URL+"/spring/course/", browsertest.Options{})
	page.Evaluate(`site.recordLessonScore('node-failure', 3, 3)`, nil)
	for path, hasResult := range map[string]bool{"/spring/course/node-failure/": true, "/autumn/course/": false} {
		page.Navigate(server.URL + path)
		assert.Equal(t, hasResult, page.IsTrue(`'node-failure' in site.readProgress()`), path)
	}
}

func TestTheServiceWorkerFollowsRedirects(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "")
	server := serveLikeAStaticHost(t, folder)
	page := openWithServiceWorker(t, server.URL+"/course/")
	for _, path := range []string{"/scenarios/index.html", "/drills"} {
		page.Navigate(server.URL + path)
		assert.True(t, page.IsTrue(`location.pathname.endsWith('/') && document.querySelector('main')`), path)
	}
}

func TestASiteWorksInABrowserThatHasNoRoomToCacheIt(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "")
	page := openWithServiceWorker(t, serveLikeAStaticHost(t, folder).URL+"/course/")
	page.LimitStorage(largeFileSize - 1)
	assert.Equal(t, largeFileSize, len(fetchText(page, "/large.data")))
	assert.Contains(t, keepWholeSite(page), "the browser has no room for it")
}

func TestASiteThatLacksAFileIsNotCalledKept(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, folder, "")
	require.NoError(t, os.Remove(filepath.Join(folder, "note.txt")))
	page := openWithServiceWorker(t, serveLikeAStaticHost(t, folder).URL+"/course/")
	assert.Contains(t, keepWholeSite(page), "note.txt: the server answered with status 404")
}

func TestANewVersionReplacesOnlyTheCacheOfItsOwnSite(t *testing.T) {
	folder := t.TempDir()
	writeOfflineSite(t, filepath.Join(folder, "spring"), "spring")
	writeOfflineSite(t, filepath.Join(folder, "autumn"), "old")
	server := serveLikeAStaticHost(t, folder)
	page := openWithServiceWorker(t, server.URL+"/spring/course/")
	require.Equal(t, "The whole site is kept.", keepWholeSite(page))
	page.Navigate(server.URL + "/autumn/course/")
	require.Equal(t, "The whole site is kept.", keepWholeSite(page))

	writeOfflineSite(t, filepath.Join(folder, "autumn"), "new")
	for _, name := range []string{serviceWorkerFile, "note.txt"} { // HTTP compares the times of files in whole seconds.
		require.NoError(t, os.Chtimes(filepath.Join(folder, "autumn", name), time.Time{}, time.Now().Add(time.Minute)))
	}
	page.Evaluate(`window.oldWorker = navigator.serviceWorker.controller; navigator.serviceWorker.ready.then(found => found.update())`, nil)
	page.Wait(`navigator.serviceWorker.controller !== oldWorker && navigator.serviceWorker.controller.state === 'activated'`)
	assert.Equal(t, "new", fetchText(page, "/autumn/note.txt"))
	var notes []string
	page.Evaluate(`Promise.all(['/spring/note.txt', '/autumn/note.txt'].map(async name => (await caches.match(name))?.text()))`, &notes)
	assert.Equal(t, "spring", notes[0])
	assert.NotEqual(t, "old", notes[1])
}
