package fence

import (
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// confine has the kernel refuse this process more than its limits. Memory that Go has taken and not used yet counts.
func confine(limits Limits) {
	set := func(resource int, most int64) {
		// If the kernel will not, nothing else helps.
		_ = unix.Setrlimit(resource, &unix.Rlimit{Cur: uint64(most), Max: uint64(most)})
	}
	set(unix.RLIMIT_DATA, limits.Memory)
	if limits.Time > 0 {
		set(unix.RLIMIT_CPU, int64(limits.Time/time.Second))
	}
}

// bind has a child end with this process, however that ends.
func bind(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// Installed returns how much memory this machine has; 0 if it is not known.
func Installed() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return int64(uint64(info.Totalram) * uint64(info.Unit))
}
