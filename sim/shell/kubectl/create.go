package kubectl

import (
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/route"
)

// Models kubectl create (pkg/cmd/create/create.go, v0.36): creating objects from files. Leaves out: --edit.

func runCreate(k *kubectl, args []string) error {
	switch {
	case len(args) > 0:
		return usageErrorWithHelpf("create", "Unexpected args: %v", args)
	case k.hasFlag("edit"):
		return sim.Refusalf("kubectl create --edit is not modelled by ksim")
	}
	dry, err := k.dryRun()
	switch {
	case err != nil:
		return err
	case !k.hasFlag("filename") && !k.hasFlag("kustomize"):
		return errors.New("must specify one of -f and -k")
	case k.hasFlag("raw") && dry != dryRunNone:
		return sim.Refusalf("kubectl create --raw with --dry-run is not modelled by ksim: add ?dryRun=All to the path instead")
	case k.hasFlag("raw"):
		return k.postRaw(k.stringFlag("raw"))
	}
	list, problems := k.readManifestDocuments()
	return k.forEachDocument(list, problems, func(d *manifestDocument) error {
		if k.boolFlag("save-config") {
			if err := d.encodeWithLastApplied(); err != nil {
				return addSourceToError("creating", d.file, err)
			}
		}
		obj, err := k.createObject(d.mapping.Resource, d.object, dry)
		if err != nil {
			return addSourceToError("creating", d.file, err)
		}
		return k.printResult(obj, "created", dry)
	})
}

// createObject creates an object through the API. In a client dry run it returns the object without sending it.
func (k *kubectl) createObject(res *api.Resource, obj api.Object, dry dryRun) (api.Object, error) {
	k.recordChangeCause(obj)
	if dry == dryRunClient {
		return obj, nil
	}
	resp, err := k.sendRequest(&api.Request{Verb: api.Create, Resource: res, Namespace: obj.GetNamespace(), Name: obj.GetName(),
		Object: obj, DryRun: dry == dryRunServer, FieldManager: k.fieldManager()})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// createGenerator is a subcommand of create that builds an object from a name and flags.
type createGenerator struct {
	build       func(k *kubectl, name string, command []string) (api.Object, error)
	errorPrefix string // text to put before the server's error message; may be empty
}

// createGenerators returns the generator subcommands of create by name.
func createGenerators() map[string]createGenerator {
	all := map[string]createGenerator{
		"clusterrole":            {newClusterRole, ""},
		"clusterrolebinding":     {newClusterRoleBinding, "failed to create clusterrolebinding: "},
		"configmap":              {newConfigMap, "failed to create configmap: "},
		"cronjob":                {newCronJob, "failed to create cronjob: "},
		"deployment":             {newDeployment, "failed to create deployment: "},
		"ingress":                {newIngress, "failed to create ingress: "},
		"job":                    {newJob, "failed to create job: "},
		"namespace":              {newNamespace, ""},
		"poddisruptionbudget":    {newPodDisruptionBudget, "failed to create poddisruptionbudgets: "},
		"priorityclass":          {newPriorityClass, "failed to create priorityclass: "},
		"quota":                  {newQuota, "failed to create quota: "},
		"role":                   {newRole, ""},
		"rolebinding":            {newRoleBinding, "failed to create rolebinding: "},
		"secret docker-registry": {newRegistrySecret, "failed to create secret "},
		"secret generic":         {newSecret, "failed to create secret "},
		"secret tls":             {newTLSSecret, "failed to create secret "},
		"serviceaccount":         {newServiceAccount, "failed to create serviceaccount: "},
	}
	for _, kind := range [...]corev1.ServiceType{corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort,
		corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeExternalName} {
		all["service "+strings.ToLower(string(kind))] = createGenerator{
			func(k *kubectl, name string, _ []string) (api.Object, error) { return k.newService(name, kind) },
			fmt.Sprintf("failed to create %s service: ", kind)}
	}
	return all
}

func (g createGenerator) run(k *kubectl, args []string) error {
	given := k.flags.ArgsLenAtDash()
	if given < 0 {
		given = len(args)
	}
	if given != 1 {
		return usageErrorWithHelpf(k.verb, "exactly one NAME is required, got %d", given)
	}
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	obj, err := g.build(k, args[0], args[1:])
	if err != nil {
		return err
	}
	obj.SetName(args[0])
	if k.hasFlag("append-hash") {
		obj.SetName(args[0] + "-" + contentHash(obj))
	}
	return k.createAndPrint(obj, g.errorPrefix, dry)
}

// createAndPrint creates an object and prints the result.
func (k *kubectl) createAndPrint(obj api.Object, errorPrefix string, dry dryRun) error {
	created, err := k.createGenerated(obj, dry)
	if err != nil && errorPrefix != "" {
		return fmt.Errorf("%s%v", errorPrefix, err)
	}
	if err != nil {
		return err
	}
	return k.printResult(created, "created", dry)
}

// createGenerated creates an object that kubectl has built from its flags, in the current namespace and with --save-config applied.
func (k *kubectl) createGenerated(obj api.Object, dry dryRun) (api.Object, error) {
	res := api.ResourceOf(obj)
	if res.Namespaced && (dry != dryRunClient || k.flags.Changed("namespace")) {
		obj.SetNamespace(k.namespace)
	}
	if k.boolFlag("save-config") {
		saveAsLastApplied(obj)
	}
	return k.createObject(res, obj, dry)
}

func requireFlag(k *kubectl, flag string) error {
	if k.flags.Changed(flag) {
		return nil
	}
	return fmt.Errorf("required flag(s) %q not set", flag)
}

// postRaw implements create --raw, which posts a file to a path and prints the response (pkg/rawhttp).
func (k *kubectl) postRaw(path string) error {
	files, err := k.inputFiles()
	switch {
	case err != nil:
		return err
	case len(files) != 1:
		return errors.New("--raw can only use a single local file or stdin")
	case !strings.HasPrefix(path, "/"):
		return fmt.Errorf("--raw must be a valid URL path: parse %q: invalid URI for request", path)
	}
	text := ""
	if files[0] == "-" {
		text = k.Stdin.ReadAll(k.proc)
	} else {
		data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(files[0]))
		if err != nil {
			return fmt.Errorf("the path %q cannot be accessed: %w", files[0], err)
		}
		text = string(data)
	}
	r, err := k.requestForPath("POST", path)
	if err != nil {
		return err
	}
	if r.Resource == nil {
		return errResourceNotServed
	}
	asked, _ := route.Parse("POST", path) // cannot fail: requestForPath has parsed it
	mapping := k.mappingForRoute(asked)
	if err := setRequestBody(r, asked, mapping, "application/yaml", []byte(text)); err != nil {
		return err
	}
	resp, err := k.sendRequest(r)
	if err != nil {
		return err
	}
	if resp.Object == nil {
		k.Printf("%s\n", `{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Success","code":201}`)
		return nil
	}
	k.Printf("%s\n", mustMarshal(k.contentInRequestedVersion(r, resp.Object)))
	return nil
}
