package kubectl

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"

	"ksim/sim/userland/program"
)

// Models kubectl cp (pkg/cmd/cp, v0.36). Like the real command, it starts tar in the container through the API; the
// files are then copied instantly. Leaves out: --retries, owners, links.

// fileSpec is a parsed kubectl cp argument of the form [[NAMESPACE/]POD:]PATH.
type fileSpec struct{ namespace, pod, path string }

func parseFileSpec(arg string) (fileSpec, error) {
	pod, file, remote := strings.Cut(arg, ":")
	namespace, name, both := strings.Cut(pod, "/")
	switch {
	case !remote:
		return fileSpec{path: arg}, nil
	case pod == "" || strings.Contains(name, "/"):
		return fileSpec{}, errors.New("filespec must match the canonical format: [[namespace/]pod:]file/path")
	case both:
		return fileSpec{namespace, name, file}, nil
	}
	return fileSpec{"", pod, file}, nil
}

func runCp(k *kubectl, args []string) error {
	if len(args) != 2 {
		return errors.New("source and destination are required")
	}
	from, err := parseFileSpec(args[0])
	if err != nil {
		return err
	}
	to, err := parseFileSpec(args[1])
	switch {
	case err != nil:
		return err
	case from.pod != "" && to.pod != "":
		return errors.New("one of src or dest must be a local file specification")
	case from.path == "" || to.path == "":
		return errors.New("filepath can not be empty")
	case from.pod != "":
		return k.copyFromPod(from, to.path)
	case to.pod != "":
		return k.copyToPod(from.path, to)
	}
	return errors.New("one of src or dest must be a remote file specification")
}

// startTar runs tar in a container through the API, and returns the container's environment.
func (k *kubectl) startTar(at fileSpec) (*program.Environment, error) {
	if at.namespace != "" {
		k.namespace = at.namespace
	}
	pod, container, err := k.execTarget(at.pod)
	if err != nil {
		return nil, err
	}
	if _, err := k.execInContainer(pod, container, url.Values{"command": {"tar", "--version"}}); err != nil {
		return nil, err
	}
	run := k.runningContainer(pod, container)
	if run == nil {
		return nil, &exitError{status: program.ExitKilled, message: "command terminated with exit code 137"}
	}
	return run.Environment(), nil
}

func pathExists(env *program.Environment, name string) bool {
	return env.Machine.Disk().Exists(env.PathOnMachine(name)) || env.IsDir(env.PathOnMachine(name))
}

func (k *kubectl) copyToPod(from string, to fileSpec) error {
	if !pathExists(k.Env, from) {
		return fmt.Errorf("%s doesn't exist in local filesystem", from)
	}
	remoteTar, err := k.startTar(to)
	if err != nil {
		return err
	}
	target := path.Clean(to.path)
	if remoteTar.IsDir(remoteTar.PathOnMachine(target)) {
		target = path.Join(target, path.Base(from))
	}
	gnu, busybox := "", ""
	if dir := path.Dir(target); !remoteTar.IsDir(remoteTar.PathOnMachine(dir)) {
		gnu = dir + ": Cannot open: No such file or directory\ntar: Error is not recoverable: exiting now"
		busybox = "can't change directory to '" + dir + "': No such file or directory"
	} else if err := remoteTar.CheckWrite(target); err != nil {
		gnu = fmt.Sprintf("%s: Cannot open: %v", path.Base(target), err)
		busybox = fmt.Sprintf("can't open '%s': %v", path.Base(target), err)
	} else if copyTree(k.Env, from, remoteTar, target) != nil {
		gnu, busybox = path.Base(target)+": Cannot write: No space left on device", "write error: No space left on device"
	}
	switch {
	case gnu == "":
	case remoteTar.UsesBusyBox:
		k.exitStatus = k.Failf(1, "tar: %s", busybox)
	default:
		k.exitStatus = k.Failf(2, "tar: %s", gnu)
	}
	k.printExitCode()
	return nil
}

// copyFromPod copies files out of a pod. Like the real kubectl, it prints tar's errors to standard output and succeeds
// even if the source does not exist.
func (k *kubectl) copyFromPod(from fileSpec, to string) error {
	remoteTar, err := k.startTar(from)
	if err != nil {
		return err
	}
	absolute := path.IsAbs(from.path)
	found := pathExists(remoteTar, from.path)
	switch {
	case remoteTar.UsesBusyBox && !found:
		k.Printf("tar: %s: No such file or directory\ntar: error exit delayed from previous errors\n", from.path)
	case remoteTar.UsesBusyBox && absolute:
		k.Printf("tar: removing leading '/' from member names\n")
	case absolute:
		k.Printf("tar: Removing leading `/' from member names\n")
	}
	switch {
	case !found && !remoteTar.UsesBusyBox:
		k.Printf("tar: %s: Cannot stat: No such file or directory\n"+
			"tar: Exiting with failure status due to previous errors\n", from.path)
	case !found:
	case !remoteTar.IsDir(remoteTar.PathOnMachine(from.path)) && k.Env.IsDir(k.Env.PathOnMachine(to)):
		return fmt.Errorf("open %s: is a directory", path.Clean(to))
	default:
		if err := copyTree(remoteTar, from.path, k.Env, to); err != nil {
			return fmt.Errorf("write %s: %w", to, err)
		}
	}
	return nil
}

// copyTree copies a file or a directory tree. It returns hardware.ErrNoSpace if the disk is full.
func copyTree(source *program.Environment, from string, target *program.Environment, to string) error {
	in, out := source.Machine.Disk(), target.Machine.Disk()
	if content, err := in.Read(source.PathOnMachine(from)); err == nil {
		if err := out.Write(target.PathOnMachine(to), content); err != nil {
			return err
		}
		out.SetMode(target.PathOnMachine(to), in.Mode(source.PathOnMachine(from)))
		return nil
	}
	entries := in.DirEntries(source.PathOnMachine(from))
	out.MakeDir(target.PathOnMachine(to))
	for _, name := range entries {
		if err := copyTree(source, path.Join(from, name), target, path.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}
