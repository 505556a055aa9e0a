// Package judge contains only tests. They compare the statements of reports and recordings with the actual
// state of the cluster, in many scenarios and with changed settings.
package judge
