package route

import (
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	listvalidation "k8s.io/apimachinery/pkg/apis/meta/internalversion/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
)

// parseOptions fills in the request options from the URL query. Delete options can also be in the body, so they are
// left to ReadDeleteOptions.
func (r *Route) parseOptions(q *api.Request, release *api.Release) (err error) {
	if text := r.Query.Get("timeout"); text != "" {
		if q.Timeout, err = time.ParseDuration(text); err != nil {
			return apierrors.NewBadRequest("invalid timeout specified in the request URL - " + err.Error())
		}
	}
	switch r.Verb {
	case api.Get:
		q.ResourceVersion = r.Query.Get("resourceVersion")
	case api.List, api.Watch, api.DeleteCollection:
		return r.parseListOptions(q, release)
	case api.Create, api.Update, api.Patch:
		o := metav1.CreateOptions{DryRun: r.Query["dryRun"], FieldManager: r.Query.Get("fieldManager"),
			FieldValidation: r.Query.Get("fieldValidation")}
		q.DryRun = len(o.DryRun) > 0
		q.FieldManager = o.FieldManager
		q.FieldValidation = o.FieldValidation
		q.Force = r.BoolParam("force")
		switch {
		case !release.FieldValidation, o.FieldValidation == metav1.FieldValidationIgnore:
			q.FieldValidation = ""
		case o.FieldValidation == "":
			q.FieldValidation = metav1.FieldValidationWarn
		}
		kind := map[api.Verb]string{api.Create: "CreateOptions", api.Update: "UpdateOptions", api.Patch: "PatchOptions"}
		return InvalidOptions(kind[r.Verb], validation.ValidateCreateOptions(&o))
	}
	return nil
}

func (r *Route) parseListOptions(q *api.Request, release *api.Release) error {
	var written metav1.ListOptions
	var o internalversion.ListOptions
	err := metav1.Convert_url_Values_To_v1_ListOptions(&r.Query, &written, nil)
	if err == nil {
		err = internalversion.Convert_v1_ListOptions_To_internalversion_ListOptions(&written, &o, nil)
	}
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	o.Watch = r.Verb == api.Watch
	watchList := release.WatchList
	if !release.SendInitialEvents {
		o.SendInitialEvents = nil
	}
	defaulted := o
	internalversion.SetListOptionsDefaults(&defaulted, watchList)
	if err := InvalidOptions("ListOptions", listvalidation.ValidateListOptions(&defaulted, watchList)); err != nil {
		return err
	}
	if o.Continue != "" && o.ResourceVersion != "" && o.ResourceVersion != "0" {
		return apierrors.NewBadRequest("specifying resource version is not allowed when using continue")
	}
	q.LabelSelector, q.FieldSelector = o.LabelSelector, o.FieldSelector
	q.ResourceVersion, q.ResourceVersionMatch = o.ResourceVersion, o.ResourceVersionMatch
	q.Limit, q.Continue = max(o.Limit, 0), o.Continue
	if o.Watch {
		q.AllowWatchBookmarks, q.SendInitialEvents = o.AllowWatchBookmarks, ptr.Deref(o.SendInitialEvents, false)
		// A watch that allows bookmarks gets the default value of sendInitialEvents, so that its initial events end with a bookmark.
		if o.AllowWatchBookmarks {
			q.SendInitialEvents = ptr.Deref(defaulted.SendInitialEvents, false)
		}
		q.SkipInitialEvents = !ptr.Deref(o.SendInitialEvents, true)
		q.TimeoutSeconds = ptr.Deref(o.TimeoutSeconds, 0)
		q.Limit = 0
		q.Timeout = 0
	}
	return nil
}

// ReadDeleteOptions sets the options of a delete request from its JSON body, or from the query if it has no body, and returns them.
// It returns a 400 or 422 error for invalid options.
func (r *Route) ReadDeleteOptions(q *api.Request, body []byte) (*metav1.DeleteOptions, error) {
	o := &metav1.DeleteOptions{}
	var err error
	if len(body) == 0 {
		err = metav1.Convert_url_Values_To_v1_DeleteOptions(&r.Query, o, nil)
	} else {
		err = kjson.UnmarshalCaseSensitivePreserveInts(body, o)
	}
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	SetDeleteOptions(q, o)
	q.DryRun = len(o.DryRun) > 0
	return o, InvalidOptions("DeleteOptions", validation.ValidateDeleteOptions(o))
}

// SetDeleteOptions copies the grace period, the preconditions and the propagation policy to a request.
func SetDeleteOptions(q *api.Request, o *metav1.DeleteOptions) {
	q.GracePeriodSeconds = o.GracePeriodSeconds
	q.Preconditions = o.Preconditions
	q.PropagationPolicy = o.PropagationPolicy
	//lint:ignore SA1019 old clients still send it
	if orphan := o.OrphanDependents; orphan != nil && *orphan {
		q.PropagationPolicy = ptr.To(metav1.DeletePropagationOrphan)
	} else if orphan != nil {
		q.PropagationPolicy = ptr.To(metav1.DeletePropagationBackground)
	}
}

// InvalidOptions returns an Invalid error for an options kind such as ListOptions, or nil if errs is empty.
func InvalidOptions(kind string, errs field.ErrorList) error {
	if len(errs) == 0 {
		return nil
	}
	return apierrors.NewInvalid(schema.GroupKind{Group: metav1.GroupName, Kind: kind}, "", errs)
}
