package kubectl

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/hardware"
)

// Models the error messages of kubectl (pkg/cmd/util/helpers.go, v0.36). Leaves out: errors about the contents of a
// kubeconfig.

// errSilentExit makes kubectl exit with status 1 without printing anything further (cmdutil.ErrExit).
var errSilentExit = errors.New("exit")

// exitError makes kubectl exit with a specific status and message.
type exitError struct {
	status  int
	message string
}

func (e *exitError) Error() string { return e.message }

// usageErrorf returns an error that is printed with the prefix "error: ".
func usageErrorf(format string, args ...any) error { return fmt.Errorf(format, args...) }

// usageErrorWithHelpf returns a usage error that refers to the help of command, such as "drain" or "create service clusterip".
func usageErrorWithHelpf(command, format string, args ...any) error {
	return fmt.Errorf("%s\nSee 'kubectl %s -h' for help and examples", fmt.Sprintf(format, args...), command)
}

// connectionError is the error of a request that got no response, like url.Error.
type connectionError struct {
	server string
	err    error
}

func (e *connectionError) Error() string { return e.err.Error() }
func (e *connectionError) Unwrap() error { return e.err }

// reportError prints a fatal error as kubectl does and returns the exit status (checkErr).
func (k *kubectl) reportError(err error) int {
	var exit *exitError
	switch {
	case err == errSilentExit:
		return 1
	case errors.As(err, &exit):
		if exit.message != "" {
			k.Failf(1, "%s", exit.message)
		}
		return exit.status
	}
	return k.Failf(1, "%s", strings.TrimSuffix(k.fatalErrorMessage(err), "\n"))
}

// fatalErrorMessage formats an error that kubectl is about to print. It also reports each sim.Refusal (an input that ksim does not
// model) in err, because those cannot be recognized once the error is only text.
func (k *kubectl) fatalErrorMessage(err error) string {
	message := formatFatalError(err)
	// errors.As does not look into an aggregate.
	for _, part := range utilerrors.Flatten(utilerrors.NewAggregate([]error{err})).Errors() {
		k.Env.ReportIfRefusal(part, message)
	}
	return message
}

// formatFatalError formats a fatal error as kubectl prints it.
func formatFatalError(err error) string {
	aggregate, several := err.(utilerrors.Aggregate)
	if several && len(aggregate.Errors()) == 1 {
		err = aggregate.Errors()[0]
		aggregate, several = err.(utilerrors.Aggregate)
	}
	if status, ok := err.(*apierrors.StatusError); ok && status.ErrStatus.Reason == metav1.StatusReasonInvalid {
		return invalidStatusMessage(&status.ErrStatus)
	}
	if several {
		return multipleErrorsMessage(aggregate.Errors())
	}
	if text, known := standardErrorMessage(err); known {
		return text
	}
	if text := err.Error(); strings.HasPrefix(text, "error: ") {
		return text
	}
	return "error: " + err.Error()
}

// multipleErrorsMessage formats each error on its own line (MultipleErrors).
func multipleErrorsMessage(list []error) string {
	var lines []string
	for _, err := range list {
		lines = append(lines, messageForError(err))
	}
	return strings.Join(lines, "\n")
}

// messageForError formats one error of an aggregate (messageForError).
func messageForError(err error) string {
	if text, known := standardErrorMessage(err); known {
		return text
	}
	return err.Error()
}

// standardErrorMessage formats API status errors and connection errors (StandardErrorMessage). known is false for any other
// error.
func standardErrorMessage(err error) (text string, known bool) {
	switch err := err.(type) {
	case *apierrors.StatusError:
		switch reason := err.ErrStatus.Reason; reason {
		case metav1.StatusReasonUnauthorized:
			return fmt.Sprintf("error: You must be logged in to the server (%s)", err.ErrStatus.Message), true
		case metav1.StatusReasonUnknown:
			return "Error from server: " + err.Error(), true
		default:
			return fmt.Sprintf("Error from server (%s): %v", reason, err), true
		}
	case *connectionError:
		if errors.Is(err, hardware.ErrRefused) {
			host := err.server
			if u, parseErr := url.Parse(host); parseErr == nil {
				host = u.Host
			}
			return fmt.Sprintf("The connection to the server %s was refused - did you specify the right host or port?",
				host), true
		}
		text := err.Error()
		// drop the method and URL, leaving what url.Error.Err would contain
		if _, rest, found := strings.Cut(text, "\": "); found {
			text = rest
		}
		return "Unable to connect to the server: " + text, true
	}
	return "", false
}

// invalidStatusMessage formats an Invalid status with its validation errors.
func invalidStatusMessage(s *metav1.Status) string {
	if s.Details == nil {
		if s.Message == "" {
			return "The request is invalid"
		}
		return "The request is invalid: " + s.Message
	}
	text := "The request is invalid"
	if s.Details.Kind != "" || s.Details.Name != "" {
		text = fmt.Sprintf("The %s %q is invalid", s.Details.Kind, s.Details.Name)
	} else if s.Message != "" && len(s.Details.Causes) == 0 {
		text += ": " + s.Message
	}
	var causes []string
	for _, c := range s.Details.Causes {
		if cause := c.Field + ": " + c.Message; !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	switch len(causes) {
	case 0:
		return text
	case 1:
		return text + ": " + causes[0]
	}
	return text + ": \n* " + strings.Join(causes, "\n* ")
}
