package celenv

import (
	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/cost"
	"cel.dev/cel-go/ext"
)

// New returns an environment with the libraries that were introduced up to a minor release.
func New(minor int) (*cel.Env, error) {
	options := []cel.EnvOption{cel.HomogeneousAggregateLiterals(), cel.DefaultUTCTimeZone(true), cel.CostModelVersion(0),
		cel.CostEstimatorOptions(cost.PresenceTestHasCost(false))}
	options = append(options, urlLibrary()...)
	options = append(options, regexLibrary()...)
	options = append(options, listLibrary()...)
	if minor >= 28 {
		options = append(options, cel.CrossTypeNumericComparisons(true), cel.OptionalTypes())
		options = append(options, quantityLibrary()...)
	}
	if minor >= 29 {
		options = append(options, ext.Strings(ext.StringsVersion(2)), ext.Sets(),
			cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateTimestampLiterals(), cel.ValidateRegexLiterals()))
	} else {
		options = append(options, ext.Strings(ext.StringsVersion(0)))
	}
	if minor >= 30 {
		options = append(options, ext.Network())
	}
	if minor >= 31 {
		options = append(options, formatLibrary()...)
	}
	if minor >= 32 {
		options = append(options, ext.TwoVarComprehensions())
	}
	if minor >= 33 {
		options = append(options, semverLibrary()...)
	}
	if minor >= 34 {
		options = append(options, ext.Lists(ext.ListsVersion(3)))
	}
	if minor >= 37 {
		options = append(options, declareMethod("includes", cel.BoolType, includes, cel.DynType, cel.DynType))
	}
	return cel.NewEnv(options...)
}
