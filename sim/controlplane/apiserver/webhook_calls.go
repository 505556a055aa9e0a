package apiserver

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models how an API server connects to a webhook (apiserver pkg/util/webhook/client.go, pkg/util/proxy/proxy.go,
// v0.36): by URL, through its Service's cluster IP or, with --enable-aggregator-routing, directly to one of the
// Service's endpoints. It uses HTTP/1.1, so each concurrent call has its own connection, which is reused unless the
// call fails. Leaves out: host names other than those of machines, and egress selectors.

// webhookIdleTime is how long an idle webhook connection is kept for reuse (net/http DefaultTransport IdleConnTimeout).
const webhookIdleTime = 90 * time.Second

// webhookConnectionPool is an API server's pool of idle webhook connections.
type webhookConnectionPool struct {
	idleConnections map[string][]idleConnection // idle connections by webhook URL
}

type idleConnection struct {
	transport *hardware.Transport
	address   string
	since     sim.Time
}

// admissionReview is the request sent to a webhook. Any response counts as "allowed".
type admissionReview struct{}

var errDeadlineExceeded = errors.New("context deadline exceeded")

// callWebhook calls a webhook and applies its failure policy to any error.
func (q *request) callWebhook(p *sim.Proc, w *webhook) error {
	if err := w.dryRunError(); q.DryRun && err != nil {
		return err
	}
	s := q.server
	within := min(time.Duration(ptr.Deref(w.TimeoutSeconds, 30))*time.Second, q.timeLeft())
	p.SetCause(api.TraceEventOfWrite(s.kernel, w.configuration))
	err := s.postAdmissionReview(p, w, within)
	if err != nil {
		err = s.webhookCallError(w, within, err)
	}
	failed := s.reportWebhookState(w, err)
	p.SetCause(q.traceCause)
	switch {
	case err == nil:
		if notice := s.sharedState.webhookNotices[w.configuration.GetUID()]; notice != "" {
			q.reportUnmodeled(notice, "")
		}
		return nil
	case p.Now() >= q.deadline:
		q.failureCause = cmp.Or(q.failureCause, failed)
		return q.timeoutError()
	case w.ignoresFailures():
		return nil
	}
	q.failureCause = cmp.Or(q.failureCause, failed)
	return apierrors.NewInternalError(err)
}

func (w *webhook) ignoresFailures() bool {
	return ptr.Deref(w.FailurePolicy, admissionv1.Fail) == admissionv1.Ignore
}

// url returns the webhook's URL as it appears in error messages.
func (w *webhook) url() string {
	to := w.ClientConfig.Service
	if to == nil {
		return ptr.Deref(w.ClientConfig.URL, "")
	}
	return fmt.Sprintf("https://%s.%s.svc:%d/%s", to.Name, to.Namespace, ptr.Deref(to.Port, 443),
		strings.TrimPrefix(ptr.Deref(to.Path, ""), "/"))
}

// webhookCallError formats the error of a failed webhook call as the server's release does.
func (s *Server) webhookCallError(w *webhook, within time.Duration, err error) error {
	if errors.Is(err, sim.ErrTimeout) || errors.Is(err, hardware.ErrDialTimeout) {
		err = errDeadlineExceeded
	}
	to := fmt.Sprintf("%s?timeout=%s", w.url(), (within + time.Second - 1).Truncate(time.Second))
	return fmt.Errorf(s.release.WebhookErrorFormat, w.Name, to, err)
}

// postAdmissionReview sends an admission review to a webhook and waits for the response.
func (s *Server) postAdmissionReview(p *sim.Proc, w *webhook, within time.Duration) (err error) {
	c, at := &s.webhookConnections, w.url()
	if c.idleConnections == nil {
		c.idleConnections = map[string][]idleConnection{}
	}
	idle := slices.DeleteFunc(c.idleConnections[at], func(i idleConnection) bool {
		if p.Now().Sub(i.since) >= webhookIdleTime {
			i.transport.Close()
		}
		return !i.transport.Connected(i.address)
	})
	var use idleConnection
	if n := len(idle); n > 0 {
		use, idle = idle[n-1], idle[:n-1]
	}
	c.idleConnections[at] = idle
	if use.transport == nil {
		if use.address, err = s.resolveWebhook(&w.ClientConfig); err != nil {
			return err
		}
		use.transport = hardware.NewTransport(s.process, hardware.TransportConfig{NoPings: true})
	}
	if _, err := use.transport.Do(p, use.address, admissionReview{}, within); err != nil {
		use.transport.Close()
		return err
	}
	use.since = p.Now()
	c.idleConnections[at] = append(c.idleConnections[at], use)
	return nil
}

// resolveWebhook returns the host and port at which to reach a webhook (kube-aggregator pkg/apiserver/resolvers.go).
func (s *Server) resolveWebhook(config *admissionv1.WebhookClientConfig) (string, error) {
	to := config.Service
	if to == nil {
		u, err := url.Parse(ptr.Deref(config.URL, ""))
		if err != nil {
			return "", err
		}
		return u.Hostname() + ":" + cmp.Or(u.Port(), "443"), nil
	}
	service, found := s.getCached(api.Services, to.Namespace, to.Name).(*corev1.Service)
	if !found {
		return "", apierrors.NewNotFound(corev1.Resource("service"), to.Name)
	}
	number := ptr.Deref(to.Port, 443)
	at := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == number })
	switch {
	case service.Spec.Type == corev1.ServiceTypeExternalName:
		return fmt.Sprintf("%s:%d", service.Spec.ExternalName, number), nil
	case service.Spec.ClusterIP == corev1.ClusterIPNone && !s.options.aggregatorRouting:
		return "", errors.New(`cannot route to service with ClusterIP "None"`)
	case at < 0:
		return "", fmt.Errorf("no service port %d found for service %q", number, to.Name)
	case s.options.aggregatorRouting:
		return s.pickEndpoint(service, service.Spec.Ports[at].Name)
	}
	return fmt.Sprintf("%s:%d", service.Spec.ClusterIP, number), nil
}

// pickEndpoint returns a random ready endpoint of a Service's named port.
func (s *Server) pickEndpoint(service *corev1.Service, port string) (string, error) {
	var ready []string
	if endpoints, found := s.getCached(api.Endpoints, service.Namespace, service.Name).(*corev1.Endpoints); found {
		s.kernel.SetCause(api.TraceEventOfWrite(s.kernel, endpoints))
		for _, subset := range endpoints.Subsets {
			at := slices.IndexFunc(subset.Ports, func(p corev1.EndpointPort) bool { return p.Name == port })
			for i := 0; at >= 0 && i < len(subset.Addresses); i++ {
				ready = append(ready, fmt.Sprintf("%s:%d", subset.Addresses[i].IP, subset.Ports[at].Port))
			}
		}
	}
	if len(ready) == 0 {
		return "", fmt.Errorf("no endpoints available for service %q", service.Name)
	}
	return ready[s.kernel.Rand("webhooks/"+s.machineName).IntN(len(ready))], nil
}

// getCached returns an object from a watch cache, or nil if it is not cached.
func (s *Server) getCached(r *api.Resource, namespace, name string) api.Object {
	if c := s.registryOf(r).cache; c != nil {
		if v := c.getByName(namespace, name); v != nil {
			return c.decodeObject(v)
		}
	}
	return nil
}

// reportWebhookState emits a trace event when calls to a webhook start to fail or recover. It returns the event of the
// ongoing failure, or 0. The state is shared by all API servers, so each transition is reported once.
func (s *Server) reportWebhookState(w *webhook, err error) sim.EventID {
	failing := s.sharedState.failingWebhooks
	event := sim.Event{Level: sim.LevelSignificant, Object: api.TraceObjectName(w.configuration), Name: w.Name}
	key := string(w.configuration.GetUID()) + "/" + w.Name
	switch {
	case err != nil && failing[key] == 0:
		event.Reason, event.Message = "WebhookFails", err.Error()
		if w.ignoresFailures() {
			event.Reason = "WebhookSkipped"
		}
		failing[key] = s.scope.Emit(event)
	case err == nil && failing[key] != 0:
		event.Reason, event.Message = "WebhookAnswers", "the webhook "+w.Name+" answers"
		s.kernel.SetCause(s.kernel.Trace().RecoveryEventOf(failing[key]))
		s.scope.Emit(event)
		delete(failing, key)
	}
	return failing[key]
}
