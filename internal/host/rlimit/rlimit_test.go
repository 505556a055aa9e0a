package rlimit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
)

// TestMain runs the tests or, in a child process, performs the behavior named by the first argument.
func TestMain(m *testing.M) {
	if !ShouldRunInProcess() {
		os.Exit(m.Run())
	}
	InitChild()
	switch os.Args[1] {
	case "works":
		os.Exit(7)
	case "prints-diagnostics":
		println("gc 1 @0.005s") // as the runtime does with GODEBUG=gctrace=1
		os.Exit(exitCodeGoCrash)
	case "prints-a-warning":
		println("runtime: a warning")
		os.Exit(1)
	case "prints-usable-memory":
		usable, _ := UsableMemory()
		fmt.Print(usable)
	case "holds-200-MiB":
		startThreads(runtime.GOMAXPROCS(0))
		runtime.KeepAlive(make([]byte, 200<<20))
	case "prints-ulimit-d":
		kib, _ := exec.Command("sh", "-c", "ulimit -d").Output()
		fmt.Printf("%s", kib)
	case "exits-with-GOMAXPROCS":
		os.Exit(runtime.GOMAXPROCS(0))
	case "grows":
		for held := [][]byte{}; ; {
			held = append(held, []byte(strings.Repeat("a", 1<<20)))
			_ = held[0]
		}
	case "leaps":
		_ = strings.Repeat("a", 1<<40)
	case "spins":
		for n := 0; ; n++ {
			_ = n
		}
	case "nests":
		os.Exit(overflowStack(0))
	case "panics":
		panic("ksim has a mistake")
	}
}

// startThreads makes the runtime start at least n threads, as it does for a busy process on n cores. They are idle afterwards.
func startThreads(n int) {
	var locked, unlocked sync.WaitGroup
	locked.Add(n)
	for range n {
		unlocked.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		})
	}
	unlocked.Wait()
}

// overflowStack recurses until the stack overflows.
func overflowStack(n int) int {
	if n == 1<<40 {
		return 0
	}
	return overflowStack(n+1) + 1
}

func TestChildExceedingLimitsIsTerminated(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	for what, want := range map[string]string{"works": "", "grows": "200 MiB of memory", "leaps": "200 MiB of memory",
		"spins": "1s of CPU time", "nests": "it needs"} {
		limits := Limits{Memory: 200 << 20}
		if what == "spins" {
			limits.CPUTime = time.Second
		}
		child, err := Start([]string{what}, limits, nil)
		require.NoError(t, err)
		err = child.Wait()
		var over *LimitError
		if want == "" {
			require.NoError(t, err, what)
			assert.Equal(t, 7, child.ProcessState.ExitCode())
		} else if assert.True(t, errors.As(err, &over), "%s: %v", what, err) {
			assert.ErrorContains(t, err, want, what)
		}
	}
	child, err := Start([]string{"panics"}, Limits{Memory: 200 << 20}, nil)
	require.NoError(t, err)
	assert.ErrorContains(t, child.Wait(), "ksim has a mistake")
}

func TestDiagnosticsOfTheRuntimeAreNoCrash(t *testing.T) {
	for behavior, status := range map[string]int{"prints-diagnostics": exitCodeGoCrash, "prints-a-warning": 1} {
		child, err := Start([]string{behavior}, Limits{Memory: 1 << 30}, nil)
		require.NoError(t, err)
		require.NoError(t, child.Wait())
		assert.Equal(t, status, child.ExitStatus())
	}
}

func TestManyDiagnosticsDoNotHideACrash(t *testing.T) {
	var passedOn strings.Builder
	output := &runtimeOutput{diagnostics: &passedOn}
	for range maxCrashOutput {
		fmt.Fprint(output, "init os") // The runtime writes a line in several pieces.
		fmt.Fprint(output, " @1 ms\n")
	}
	fmt.Fprint(output, "fatal error: out of memory\n\ngoroutine 1")
	assert.Equal(t, "fatal error: out of memory\n\ngoroutine 1", output.crashReport())
	assert.Equal(t, maxCrashOutput, strings.Count(passedOn.String(), "init os @1 ms\n"))
}

func TestAChildWithACPULimitUsesAtMostTwoCores(t *testing.T) {
	t.Setenv("GOMAXPROCS", "64")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(64))
	child, err := Start([]string{"exits-with-GOMAXPROCS"}, Limits{Memory: 1 << 40, CPUTime: time.Minute}, nil)
	require.NoError(t, err)
	require.NoError(t, child.Wait())
	assert.Equal(t, 2, child.ExitStatus())
}
