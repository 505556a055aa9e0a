// Package crd interprets CustomResourceDefinitions. It validates them, describes the kinds they define, and applies
// their schemas and CEL rules to validate, default and prune custom resources.
//
// It leaves out version conversion other than changing the apiVersion.
//
// Objects are the plain maps that JSON is parsed into. Validation never modifies its input.
//
// Start reading at Definition, then schema.go and Validator.
package crd
