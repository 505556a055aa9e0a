package controlplane

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
)

// Models client-go's client-side rate limit (util/flowcontrol/throttle.go, golang.org/x/time/rate; rest/request.go
// tryThrottle, v0.36): requests wait for a token in FIFO order before their timeout starts, and again before each
// retry; watches are not limited. Leaves out: returning the token of an abandoned request.

// RateLimit holds the values of --kube-api-qps and --kube-api-burst.
type RateLimit struct {
	QPS   FixedPointDecimal // requests per 1000s; 0 selects client-go's default and a negative value disables the limit
	Burst int
}

// client-go's defaults for an unset rate limit (rest/config.go DefaultQPS and DefaultBurst).
const (
	defaultMilliQPS = 5000
	defaultBurst    = 10
)

// MultipliedBy returns the limit with its QPS and burst multiplied by the given factors.
func (l RateLimit) MultipliedBy(qps, burst int) RateLimit {
	return RateLimit{QPS: l.QPS * FixedPointDecimal(qps), Burst: l.Burst * burst}
}

// Validate returns client-go's error if QPS is set but Burst is not positive (kubernetes/clientset.go
// NewForConfigAndClient).
func (l RateLimit) Validate() error {
	if l.QPS > 0 && l.Burst <= 0 {
		return errors.New("burst is required to be greater than 0 when RateLimiter is not set and QPS is set to greater " +
			"than 0")
	}
	return nil
}

// clientRateLimiter holds a client's token buckets. If a rate is set, all requests share one bucket. Otherwise each API group
// version has its own, because each has its own REST client (kubernetes/clientset.go NewForConfigAndClient,
// rest/config.go RESTClientForConfigAndClient).
type clientRateLimiter struct {
	scope             *sim.Scope
	settling          *Settling
	limit             RateLimit
	delays            *DelayLog    // nil if delays are not recorded
	sharedBucket      *tokenBucket // the bucket for all requests; nil if each API group has its own
	bucketsByAPIGroup map[schema.GroupVersion]*tokenBucket
}

func newLimiter(scope *sim.Scope, limit RateLimit) *clientRateLimiter {
	settling := SettlingOf(scope.Kernel())
	if limit.QPS > 0 {
		return &clientRateLimiter{scope: scope, settling: settling, sharedBucket: newTokenBucket(limit)}
	}
	limit = RateLimit{QPS: defaultMilliQPS, Burst: cmp.Or(limit.Burst, defaultBurst)}
	return &clientRateLimiter{scope: scope, settling: settling, limit: limit, bucketsByAPIGroup: map[schema.GroupVersion]*tokenBucket{}}
}

// takeToken takes a token and returns how long the request must wait for it.
func (l *clientRateLimiter) takeToken(r *api.Request) time.Duration {
	if l.settling.liftsRateLimitOf(r) {
		return 0
	}
	bucket := l.sharedBucket
	if bucket == nil {
		var group schema.GroupVersion
		if r.Resource != nil {
			group = r.Resource.GVK.GroupVersion()
		}
		bucket = l.bucketsByAPIGroup[group]
		if bucket == nil {
			bucket = newTokenBucket(l.limit)
			l.bucketsByAPIGroup[group] = bucket
		}
	}
	now := l.scope.Now()
	wait := bucket.take(now)
	if r.Resource != api.Events { // Delays of Events are not logged, because nothing waits for an Event to be written.
		l.delays.Add(now, now.Add(wait))
	}
	return wait
}

// tokenBucket allows an initial burst of requests and then one request per interval.
type tokenBucket struct {
	interval time.Duration
	burst    int
	fullAt   sim.Time // time at which the bucket will be full again
}

func newTokenBucket(limit RateLimit) *tokenBucket {
	return &tokenBucket{burst: limit.Burst, interval: 1000 * time.Second / time.Duration(limit.QPS)}
}

func (b *tokenBucket) take(now sim.Time) time.Duration {
	b.fullAt = max(b.fullAt, now).Add(b.interval)
	return max(b.fullAt.Sub(now)-time.Duration(b.burst)*b.interval, 0)
}

// WithRateLimit returns a client with its own rate limit. It shares the connection of client, as clients do through
// client-go's transport cache.
func WithRateLimit(client api.Client, limit RateLimit) api.Client {
	return WithLoggedRateLimit(client, limit, nil)
}

// NewDelayLog returns a log for the throttling delays of a client with rate limit l. controller names the controller that uses the client,
// or is "" for the whole component.
func (l RateLimit) NewDelayLog(scope *sim.Scope, component, controller string) *DelayLog {
	flags := []LimitFlag{{"kube-api-qps", TrimTrailingZeros(l.QPS.String())}, {"kube-api-burst", strconv.Itoa(l.Burst)}}
	return NewDelayLog(scope, Limit{Kind: LimitAPIRequests, Component: component, Subject: controller, Flags: flags})
}

// WithLoggedRateLimit is like WithRateLimit, and adds the waits of requests to delays.
func WithLoggedRateLimit(client api.Client, limit RateLimit, delays *DelayLog) api.Client {
	if limit.QPS < 0 {
		return client
	}
	limiter := newLimiter(client.Scope(), limit)
	limiter.delays = delays
	if other, ok := client.(*throttledClient); ok {
		client = other.Client
	}
	if rest, ok := client.(*restClient); ok {
		own := *rest
		own.limiter = limiter
		return &own
	}
	return &throttledClient{Client: client, limiter: limiter}
}

// throttledClient adds a rate limit to a client that is not a restClient.
type throttledClient struct {
	api.Client
	limiter *clientRateLimiter
}

// Do waits for the rate limiter, sends the request and waits for the response.
func (c *throttledClient) Do(p *sim.Proc, r *api.Request) (*api.Response, error) {
	if wait := c.limiter.takeToken(r); wait > 0 {
		p.Sleep(wait)
	}
	return c.Client.Do(p, r)
}

// Start sends the request asynchronously as soon as the rate limiter allows.
func (c *throttledClient) Start(r *api.Request, done func(*api.Response, error)) {
	if wait := c.limiter.takeToken(r); wait > 0 {
		c.Scope().After(wait, clientSideThrottlingText, func() { c.Client.Start(r, done) })
		return
	}
	c.Client.Start(r, done)
}

// clientSideThrottlingText is client-go's term for waiting on the rate limiter.
const clientSideThrottlingText = "client-side throttling"

// FixedPointDecimal is a fixed-point number with three decimal places. For example, --kube-api-qps=50 is stored as 50,000.
type FixedPointDecimal int64

func (d *FixedPointDecimal) String() string { return big.NewRat(int64(*d), 1000).FloatString(3) }

// Type implements pflag.Value.
func (d *FixedPointDecimal) Type() string { return "float32" }

// Set parses a decimal number.
func (d *FixedPointDecimal) Set(text string) error {
	number, ok := new(big.Rat).SetString(text)
	if !ok {
		return fmt.Errorf("strconv.ParseFloat: parsing %q: invalid syntax", text)
	}
	number.Mul(number, big.NewRat(1000, 1))
	*d = FixedPointDecimal(new(big.Int).Quo(number.Num(), number.Denom()).Int64())
	return nil
}
