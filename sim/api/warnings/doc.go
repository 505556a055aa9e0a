// Package warnings produces the warnings that API servers return for objects they accept: fields that are deprecated,
// have no effect or conflict with each other. The texts and their order match the simulated release. ForMissingController
// adds ksim's own warning for an object that needs a controller that is not modeled. Start reading at ForObject.
//
// Models API server warnings (pkg/api/{pod,service,node}/warnings.go and util.go, apiserver pkg/endpoints/deprecation,
// v1.19 to v1.37): warnings about pods, Services and deprecated API versions. Leaves out: volumes, overlapping paths of
// projected files and fractional bytes of ephemeral storage.
package warnings
