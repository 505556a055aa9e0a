// Package quota computes the ResourceQuota usage of objects. API servers use it during admission, and the quota
// controller when it recalculates usage.
//
// It does not enforce quotas: callers compare usage with limits themselves.
//
// Its functions never modify the quantities passed to them.
//
// Start reading at Usage.
package quota
