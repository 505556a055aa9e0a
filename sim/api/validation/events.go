package validation

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of Events written as events.k8s.io/v1 (pkg/apis/core/validation/events.go, v1.36). Leaves out:
// applying some of these rules to core Events that have an eventTime.

// ValidateEventV1 validates an events.k8s.io/v1 Event after its conversion to the core type. old is nil for a create.
func ValidateEventV1(e, old *corev1.Event) field.ErrorList {
	f := &validator{}
	if !e.EventTime.IsZero() {
		f.validateEventReporting(e)
	}
	if s := e.Series; s != nil && (old == nil || !reflect.DeepEqual(s, old.Series)) {
		if s.Count < 2 {
			f.addInvalid(field.NewPath("series.count"), "", "should be at least 2")
		}
		if s.LastObservedTime.IsZero() {
			f.addRequired(field.NewPath("series.lastObservedTime"), "")
		}
	}
	if old != nil {
		f.validateEventUpdate(e, old)
		return f.errs
	}
	if e.EventTime.IsZero() {
		f.addRequired(field.NewPath("eventTime"), "")
	}
	if e.Type != corev1.EventTypeNormal && e.Type != corev1.EventTypeWarning {
		f.addInvalid(field.NewPath("type"), "", "has invalid value: "+e.Type)
	}
	unset := func(name string, is bool) {
		if !is {
			f.addInvalid(field.NewPath(name), "", "needs to be unset")
		}
	}
	unset("firstTimestamp", e.FirstTimestamp.IsZero())
	unset("lastTimestamp", e.LastTimestamp.IsZero())
	unset("count", e.Count == 0)
	unset("source", e.Source == corev1.EventSource{})
	return f.errs
}

// validateEventReporting validates an Event's reporting controller and instance, action, reason and message.
func (f *validator) validateEventReporting(e *corev1.Event) {
	if e.ReportingController == "" {
		f.addRequired(field.NewPath("reportingController"), "")
	}
	for _, wrong := range validation.IsQualifiedName(e.ReportingController) {
		f.addInvalid(field.NewPath("reportingController"), e.ReportingController, wrong)
	}
	for _, word := range [...][2]string{{"reportingInstance", e.ReportingInstance}, {"action", e.Action},
		{"reason", e.Reason}} {
		if word[1] == "" {
			f.addRequired(field.NewPath(word[0]), "")
		} else if len(word[1]) > 128 {
			f.addInvalid(field.NewPath(word[0]), "", "can have at most 128 characters")
		}
	}
	if len(e.Message) > 1024 {
		f.addInvalid(field.NewPath("message"), "", "can have at most 1024 characters")
	}
}

// validateEventUpdate checks that an update changes only an Event's metadata and series.
func (f *validator) validateEventUpdate(e, old *corev1.Event) {
	same := func(name string, is, was any) {
		f.errs = append(f.errs, apivalidation.ValidateImmutableField(is, was, field.NewPath(name))...)
	}
	same("involvedObject", e.InvolvedObject, old.InvolvedObject)
	same("reason", e.Reason, old.Reason)
	same("message", e.Message, old.Message)
	same("source", e.Source, old.Source)
	same("firstTimestamp", e.FirstTimestamp, old.FirstTimestamp)
	same("lastTimestamp", e.LastTimestamp, old.LastTimestamp)
	same("count", e.Count, old.Count)
	same("type", e.Type, old.Type)
	same("eventTime", e.EventTime, old.EventTime)
	same("action", e.Action, old.Action)
	same("related", e.Related, old.Related)
	same("reportingController", e.ReportingController, old.ReportingController)
	same("reportingInstance", e.ReportingInstance, old.ReportingInstance)
}
