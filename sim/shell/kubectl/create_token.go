package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// Models kubectl create token (pkg/cmd/create/create_token.go, v0.36), with the output that it produces on a terminal.

func runCreateToken(k *kubectl, args []string) error {
	if len(args) != 1 {
		return usageErrorWithHelpf(k.verb, "exactly one NAME is required, got %d", len(args))
	}
	duration, _ := k.flags.GetDuration("duration") // cannot fail: the command defines this flag
	audiences := k.stringArrayFlag("audience")
	if err := k.validateTokenFlags(duration, audiences); err != nil {
		return err
	}
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{Audiences: audiences}}
	if duration > 0 {
		seconds := int64(duration / time.Second)
		request.Spec.ExpirationSeconds = &seconds
	}
	if kind := k.stringFlag("bound-object-kind"); kind != "" {
		request.Spec.BoundObjectRef = &authenticationv1.BoundObjectReference{Kind: kind, APIVersion: "v1",
			Name: k.stringFlag("bound-object-name"), UID: types.UID(k.stringFlag("bound-object-uid"))}
	}
	resp, err := k.sendRequest(&api.Request{Verb: api.Create, Resource: api.ServiceAccounts, Subresource: "token",
		Namespace: k.namespace, Name: args[0], Object: request})
	if err != nil {
		return fmt.Errorf("failed to create token: %v", err)
	}
	answer := resp.Object.(*authenticationv1.TokenRequest)
	if !k.hasFlag("output") && !k.hasFlag("template") {
		k.Printf("%s\n", answer.Status.Token)
		return nil
	}
	answer.SetGroupVersionKind(authenticationv1.SchemeGroupVersion.WithKind("TokenRequest"))
	return k.printResult(answer, "created", dryRunNone)
}

func (k *kubectl) validateTokenFlags(duration time.Duration, audiences []string) error {
	kind, name := k.stringFlag("bound-object-kind"), k.stringFlag("bound-object-name")
	switch {
	case duration < 0:
		return errors.New("--duration must be greater than or equal to 0")
	case duration%time.Second != 0:
		return errors.New("--duration cannot be expressed in units less than seconds")
	case slices.Contains(audiences, ""):
		return errors.New("--audience must not be an empty string")
	case kind == "" && name != "":
		return errors.New("--bound-object-name can only be set if --bound-object-kind is provided")
	case kind == "" && k.hasFlag("bound-object-uid"):
		return errors.New("--bound-object-uid can only be set if --bound-object-kind is provided")
	case kind != "" && !slices.Contains([]string{"Node", "Pod", "Secret"}, kind):
		return errors.New("supported --bound-object-kind values are Node, Pod, Secret")
	case kind != "" && name == "":
		return errors.New("--bound-object-name is required if --bound-object-kind is provided")
	}
	return nil
}
