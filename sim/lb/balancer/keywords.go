package balancer

import (
	"slices"
	"strconv"
	"strings"
)

// This file lists the keywords of HAProxy 2.6 and nginx. A harmless keyword changes nothing that can be observed in the simulation.
// The "other" keywords are valid but not modeled, and give a sim.Notice. A word that is neither listed nor parsed is a configuration
// error.

// isOneOf reports whether word is in a list of words separated by white space.
func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// isAmpleConnectionLimit reports whether a connection limit, such as maxconn, is too high to be reached. A heuristic: a node has about four
// connections to the API, and few simulated clusters have more than a hundred nodes.
func isAmpleConnectionLimit(text string) bool {
	n, err := strconv.Atoi(text)
	return err == nil && n >= 500
}

// haproxyUnmodeledSections are the sections that are not modeled.
const haproxyUnmodeledSections = `
cache fcgi-app http-errors log-forward mailers peers program resolvers ring userlist`

// haproxyHarmlessGlobals are the harmless keywords of the global section.
const haproxyHarmlessGlobals = `
ca-base chroot cpu-map crt-base daemon description gid group log log-send-hostname log-tag master-worker nbthread node
pidfile quiet ssl-default-bind-ciphers ssl-default-bind-ciphersuites ssl-default-bind-curves ssl-default-bind-options
stats tune.ssl.default-dh-param uid user`

// haproxyUnmodeledGlobals are the other keywords of the global section, except tune.* and ssl-*.
const haproxyUnmodeledGlobals = `
busy-polling close-spread-time cluster-secret default-path expose-experimental-directives external-check fd-hard-limit
grace h1-accept-payload-with-any-method h1-case-adjust h1-case-adjust-file hard-stop-after httpclient.resolvers.id
httpclient.resolvers.prefer httpclient.ssl.ca-file httpclient.ssl.verify insecure-fork-wanted insecure-setuid-wanted
issuers-chain-path localpeer lua-load lua-load-per-thread lua-prepend-path max-spread-checks maxcompcpuusage maxcomprate
maxconn maxconnrate maxpipes maxsessrate maxsslconn maxsslrate maxzlibmem mworker-max-reloads no no-memory-trimming
noepoll nogetaddrinfo nopoll noreuseport nosplice numa-cpu-mapping pp2-never-send-local presetenv profiling.tasks
resetenv server-state-base server-state-file set-dumpable set-var set-var-fmt setenv spread-checks strict-limits
thread-group thread-groups ulimit-n unix-bind unsetenv zero-warning h2-workaround-bogus-websocket-clients noevports nokqueue`

// haproxyHarmlessKeywords are the harmless keywords of proxy sections.
const haproxyHarmlessKeywords = `
description error-log-format errorfile errorfiles id log log-format log-format-sd log-tag stats`

// haproxyUnmodeledKeywords are the other keywords of proxy sections.
const haproxyUnmodeledKeywords = `
acl backlog bind-process capture clitcpka-cnt clitcpka-idle clitcpka-intvl compression cookie declare default dispatch
dynamic-cookie-key email-alert errorloc errorloc302 errorloc303 external-check filter force-persist fullconn
hash-balance-factor hash-type http-after-response http-error http-request http-response http-reuse http-send-name-header
ignore-persist load-server-state-from-file max-keep-alive-queue max-session-srv-conns maxconn monitor monitor-uri no
persist rate-limit redirect retry-on server-state-file-name server-template source srvtcpka-cnt srvtcpka-idle
srvtcpka-intvl stick stick-table tcp-check tcp-request tcp-response transparent unique-id-format unique-id-header
use-fcgi-app use-server use_backend`

// haproxyHarmlessOptions are the harmless values of "option", among them those that act only in HTTP mode.
const haproxyHarmlessOptions = `
contstats dontlog-normal dontlognull forwardfor http-keep-alive http-server-close httpclose httplog httpslog
log-health-checks log-separate-errors logasap socket-stats splice-auto splice-request splice-response tcplog`

// haproxyUnmodeledOptions are the other values of "option".
const haproxyUnmodeledOptions = `
abortonclose accept-invalid-http-request accept-invalid-http-response allbackups checkcache clitcpka disable-h2-upgrade
external-check h1-case-adjust-bogus-client h1-case-adjust-bogus-server http-buffer-request http-ignore-probes
http-no-delay http-pretend-keepalive http-restrict-req-hdr-names http-use-proxy-header idle-close-on-response
independent-streams ldap-check mysql-check nolinger originalto persist pgsql-check prefer-last-server redis-check
smtpchk spop-check srvtcpka tcp-smart-accept tcp-smart-connect tcpka transparent`

// haproxyStatsParameters are the words that may follow "stats" in a proxy section.
const haproxyStatsParameters = `
admin auth enable hide-version http-request realm refresh scope show-desc show-legends show-modules show-node uri`

// syslogFacilities are the facilities of a log line.
const syslogFacilities = `
alert audit auth auth2 cron cron2 daemon ftp kern local0 local1 local2 local3 local4 local5 local6 local7 lpr mail news
ntp syslog user uucp`

// haproxyBindOptions are the options of a bind line.
const haproxyBindOptions = `
accept-netscaler-cip accept-proxy allow-0rtt alpn backlog ca-file ca-ignore-err ca-sign-file ca-sign-pass ca-verify-file
ciphers ciphersuites crl-file crt crt-ignore-err crt-list curves defer-accept ecdhe expose-fd force-sslv3 force-tlsv10
force-tlsv11 force-tlsv12 force-tlsv13 generate-certificates gid group id interface level maxconn mode mss name
namespace nice no-ca-names no-sslv3 no-tls-tickets no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 npn prefer-client-ciphers
process proto severity-output shards ssl ssl-max-ver ssl-min-ver strict-sni tcp-ut tfo thread tls-ticket-keys
transparent uid user v4v6 v6only verify`

// haproxyServerFlags are the options of a server line that take no value.
const haproxyServerFlags = `
agent-check allow-0rtt backup check check-send-proxy check-ssl check-via-socks4 disabled enabled force-sslv3
force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 no-agent-check no-backup no-check no-check-send-proxy no-check-ssl
no-send-proxy no-send-proxy-v2 no-send-proxy-v2-ssl no-send-proxy-v2-ssl-cn no-ssl no-ssl-reuse no-sslv3 no-tfo
no-tls-tickets no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 non-stick send-proxy send-proxy-v2 send-proxy-v2-ssl
send-proxy-v2-ssl-cn ssl ssl-reuse stick tfo tls-tickets usesrc`

// haproxyServerSettings are the options of a server line that take a value.
const haproxyServerSettings = `
addr agent-addr agent-inter agent-port agent-send alpn ca-file check-alpn check-proto check-sni ciphers ciphersuites
cookie crl-file crt downinter error-limit fall fastinter id init-addr inter log-proto max-reuse maxconn maxqueue minconn
namespace npn observe on-error on-marked-down on-marked-up pool-low-conn pool-max-conn pool-purge-delay port proto
proxy-v2-options redir resolve-net resolve-opts resolve-prefer resolvers rise slowstart sni socks4 source ssl-max-ver
ssl-min-ver tcp-ut track verify verifyhost weight ws`

// nginxHarmlessDirectives are the harmless directives of the core, events and stream modules.
const nginxHarmlessDirectives = `
accept_mutex access_log daemon error_log log_format multi_accept pid tcp_nodelay use user
worker_cpu_affinity worker_priority worker_processes zone`

// nginxUnmodeledDirectives are the other directives of those modules, except ssl_* and proxy_ssl*.
const nginxUnmodeledDirectives = `
accept_mutex_delay allow debug_connection debug_points deny env geo hash http include limit_conn limit_conn_dry_run
limit_conn_log_level limit_conn_zone lock_file mail map map_hash_bucket_size map_hash_max_size master_process
open_log_file_cache pass pcre_jit preread_buffer_size preread_timeout proxy_bind proxy_buffer_size proxy_download_rate
proxy_half_close proxy_next_upstream proxy_next_upstream_timeout proxy_next_upstream_tries proxy_protocol
proxy_protocol_timeout proxy_requests proxy_responses proxy_socket_keepalive proxy_upload_rate random resolver
resolver_timeout return server_name set set_real_ip_from split_clients thread_pool timer_resolution
variables_hash_bucket_size variables_hash_max_size worker_aio_requests worker_connections worker_rlimit_core
worker_rlimit_nofile worker_shutdown_timeout working_directory`
