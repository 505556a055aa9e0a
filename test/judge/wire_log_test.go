package judge_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/shell"
)

// wireLog is a hardware.Observer that only lists which machines send and receive at which times. It shares no code with the
// observer that makes recordings.
type wireLog struct {
	kernel *sim.Kernel
	spec   *spec.ClusterSpec
	start  sim.Time

	transmissions []*transmission
	dialed        map[*hardware.Conn]sim.Time
	heartbeats    map[string][]sim.Time // by machine: when it really sent Raft heartbeats
	bySender      map[sending][]*transmission
}

// transmission is a message, or an attempt to connect.
type transmission struct {
	from, to      string // to is "" unless it arrived
	sent, arrived sim.Time
	dialed        sim.Time // when its sender began to open the connection
}

// sending is a machine and a time of a recording.
type sending struct {
	machine string
	time    float64
}

func (w *wireLog) buildCluster(k *sim.Kernel, s *spec.ClusterSpec) (shell.Cluster, error) {
	cluster, err := runner.BuildCluster(k, s)
	if err == nil {
		*w = wireLog{kernel: k, dialed: map[*hardware.Conn]sim.Time{}, heartbeats: map[string][]sim.Time{}}
		cluster.Machine(spec.AdminMachineName).Datacenter().SetObserver(w)
	}
	return cluster, err
}

func (w *wireLog) ConnOpened(client, _ *hardware.Conn, dialed sim.Time) { w.dialed[client] = dialed }
func (w *wireLog) ConnClosed(end *hardware.Conn)                        { delete(w.dialed, end) }
func (w *wireLog) ConnJoined(_, _ *hardware.Conn)                       {}
func (w *wireLog) MachineChanged(*hardware.Machine)                     {}
func (w *wireLog) ProcessExited(*hardware.Process)                      {}
func (w *wireLog) TimerSet(*hardware.Process, hardware.Countdown)       {}
func (w *wireLog) InternalEventReported(*hardware.Process, any)         {}
func (w *wireLog) ChecksSkipped(hardware.Schedule)                      {}
func (w *wireLog) ChecksResumed()                                       {}

func (w *wireLog) DialFailed(dial hardware.FailedDial) {
	w.transmissions = append(w.transmissions, &transmission{from: dial.Process.Machine().Name, sent: dial.Began, dialed: dial.Began})
}

func (w *wireLog) MessageSent(m *hardware.Message) {
	machine, process, _ := m.From.Owner()
	now := w.kernel.Now()
	t := &transmission{from: machine.Name, sent: now, arrived: m.WouldArriveAt, dialed: w.dialed[m.From]}
	m.ObserverState = t
	w.transmissions = append(w.transmissions, t)
	r := raft.WireMessageOf(m.Payload).Raft
	if r == nil || !process.ObservableState().(*raft.Server).IsPeriodicHeartbeat(r) {
		return
	}
	if times := w.heartbeats[t.from]; len(times) == 0 || times[len(times)-1] != now {
		w.heartbeats[t.from] = append(times, now)
	}
}

func (w *wireLog) MessageArrived(m *hardware.Message, at *hardware.Conn) {
	machine, _, _ := at.Owner()
	t := m.ObserverState.(*transmission)
	t.to = machine.Name
	t.arrived = w.kernel.Now()
}

func (w *wireLog) seconds(t sim.Time) float64 { return secondsOf(t.Sub(w.start)) }

// confirm returns an error unless the i-th of a recording's messages was really sent, or is a skipped one at its true time.
func (w *wireLog) confirm(messages []film.Message, i int) error {
	m := &messages[i]
	switch {
	case !m.Reconstructed:
		return w.confirmSent(m)
	case m.Kind == film.RaftHeartbeat:
		return w.confirmSkippedHeartbeat(m)
	case m.Kind == film.APIRequest:
		return w.confirmSkippedPoll(m, messages[:i])
	}
	for _, request := range slices.Backward(messages[:i]) {
		if request.ExchangeID == m.ExchangeID {
			if !request.Reconstructed || request.ArrivedAt > m.Sent {
				return errors.New("it does not answer a skipped request")
			}
			break
		}
		if m.Sent-request.Sent > 1 { // the request is outside the recording
			break
		}
	}
	return nil
}

func (w *wireLog) confirmSent(m *film.Message) error {
	if m.Kind == film.UserRequest && len(m.Path) == 1 && m.Failed { // it had nowhere to go
		return nil
	}
	if w.bySender == nil {
		w.indexBySender()
	}
	receiver := m.Path[len(m.Path)-1].Machine()
	for _, t := range w.bySender[sending{m.Path[0].Machine(), m.Sent}] {
		if m.Lost() && t.to != receiver || t.to == receiver && w.seconds(t.arrived) == m.ArrivedAt {
			return nil
		}
	}
	return errors.New("no such message was sent")
}

// indexBySender indexes the transmissions by when they were sent, and by when their connection was dialed: a user's request
// counts from then.
func (w *wireLog) indexBySender() {
	w.bySender = map[sending][]*transmission{}
	for _, t := range w.transmissions {
		for _, at := range []sim.Time{t.sent, t.dialed} {
			key := sending{t.from, max(w.seconds(at), 0)}
			w.bySender[key] = append(w.bySender[key], t)
		}
	}
}

// microsecond is the precision of a recording's times, with room for the rounding of floats.
const microsecond = 1.01e-6

// confirmSkippedHeartbeat checks that a heartbeat keeps the rhythm of its sender's last real ones.
func (w *wireLog) confirmSkippedHeartbeat(m *film.Message) error {
	real := w.heartbeats[m.Path[0].Machine()]
	after, _ := slices.BinarySearchFunc(real, m.Sent, func(t sim.Time, sent float64) int {
		return int(math.Round((w.seconds(t) - sent) * 1e6))
	})
	if after < 2 {
		return errors.New("its sender had not sent real heartbeats")
	}
	// A heartbeat that waits for the disk is late, so the period is the mean of several gaps, to 5 ms.
	period := real[after-1].Sub(real[max(after-11, 0)]).Seconds() / float64(min(after-1, 10))
	period = math.Round(period*200) / 200
	rounds := (m.Sent - w.seconds(real[after-1])) / period
	if math.Abs(rounds-math.Round(rounds))*period > microsecond {
		return fmt.Errorf("it is sent %f periods of %f s after the last real one", rounds, period)
	}
	if after < len(real) && w.seconds(real[after])-m.Sent < period-microsecond {
		return errors.New("a real heartbeat follows too soon")
	}
	return nil
}

// confirmSkippedPoll checks that a poll of a lock follows the one before after a pause that client-go can choose.
func (w *wireLog) confirmSkippedPoll(m *film.Message, earlier []film.Message) error {
	retry := w.retryPeriodOf(m.Path[0].Name()).Seconds()
	for _, before := range slices.Backward(earlier) {
		if before.Kind != film.APIResponse || before.Object != m.Object || before.Path[len(before.Path)-1] != m.Path[0] {
			continue
		}
		if pause := m.Sent - before.ArrivedAt; pause < retry-microsecond || pause > 2.2*retry+microsecond {
			return fmt.Errorf("it follows the last poll after %f s", pause)
		}
		break
	}
	return nil
}

func (w *wireLog) retryPeriodOf(program string) time.Duration {
	if program == "kube-vip" {
		return w.spec.LoadBalancer.Lease.RetryPeriod
	}
	period := 2 * time.Second
	for _, flag := range w.spec.Flags[program] {
		if given, err := time.ParseDuration(flag.Value); err == nil && flag.Name == "leader-elect-retry-period" {
			period = given
		}
	}
	return period
}
