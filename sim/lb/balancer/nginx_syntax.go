package balancer

import (
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file checks the directives of nginx that are not modeled. The rules and messages were compared with nginx 1.22.

// nginxArgType is the type of a directive's first argument.
type nginxArgType int

const (
	nginxArgText nginxArgType = iota
	nginxArgFlag
	nginxArgNumber
	nginxArgSize
	nginxArgTime
)

// unlimitedArgs is the maximum for a keyword that takes any number of arguments.
const unlimitedArgs = math.MaxInt

// nginxSyntax describes where a group of directives may appear, and which arguments they take.
type nginxSyntax struct {
	directiveNames   string
	contexts         string // "main", or the names of the enclosing blocks
	minArgs, maxArgs int    // the number of arguments
	firstArgType     nginxArgType
}

var nginxSyntaxes = []nginxSyntax{ // read-only
	{"daemon master_process pcre_jit", "main", 1, 1, nginxArgFlag},
	{"worker_rlimit_nofile", "main", 1, 1, nginxArgNumber},
	{"timer_resolution worker_shutdown_timeout", "main", 1, 1, nginxArgTime},
	{"debug_points env load_module lock_file pid worker_priority worker_processes worker_rlimit_core working_directory",
		"main", 1, 1, nginxArgText},
	{"user", "main", 1, 2, nginxArgText},
	{"worker_cpu_affinity", "main", 1, unlimitedArgs, nginxArgText},
	{"error_log", "main stream server", 1, unlimitedArgs, nginxArgText},

	{"accept_mutex multi_accept", "events", 1, 1, nginxArgFlag},
	{"worker_aio_requests", "events", 1, 1, nginxArgNumber},
	{"accept_mutex_delay", "events", 1, 1, nginxArgTime},
	{"debug_connection use worker_connections", "events", 1, 1, nginxArgText},

	{"map_hash_bucket_size map_hash_max_size variables_hash_bucket_size variables_hash_max_size", "stream", 1, 1, nginxArgNumber},
	{"log_format", "stream", 2, unlimitedArgs, nginxArgText},
	{"limit_conn_dry_run proxy_half_close proxy_next_upstream proxy_protocol proxy_socket_keepalive tcp_nodelay",
		"stream server", 1, 1, nginxArgFlag},
	{"proxy_next_upstream_tries proxy_requests proxy_responses", "stream server", 1, 1, nginxArgNumber},
	{"preread_buffer_size proxy_buffer_size", "stream server", 1, 1, nginxArgSize},
	{"preread_timeout proxy_next_upstream_timeout proxy_protocol_timeout resolver_timeout", "stream server", 1, 1, nginxArgTime},
	{"allow deny limit_conn_log_level proxy_download_rate proxy_upload_rate set_real_ip_from", "stream server", 1, 1, nginxArgText},
	{"access_log resolver", "stream server", 1, unlimitedArgs, nginxArgText},
	{"return", "server", 1, 1, nginxArgText},
	{"hash zone", "upstream", 1, 2, nginxArgText},
}

// nginxRepeatableDirectives are the directives in nginxSyntaxes that may occur more than once in a block.
const nginxRepeatableDirectives = `
access_log allow debug_connection deny env error_log hash load_module log_format return set_real_ip_from use zone`

var (
	nginxSizePattern = regexp.MustCompile(`^\d+[kKmM]?$`)
	// nginxTimePattern also matches weeks and spaces, unlike parseNginxTime.
	nginxTimePattern = regexp.MustCompile(`^(\d+(ms|[wdhms])? *)+$`)
)

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// checkSyntax checks the directives of a block, and those of the blocks in it. context is the block's name, or "main".
func checkSyntax(context string, body []directive) error {
	var seen []string
	for _, d := range body {
		name := d.words[0]
		if isOneOf(name, "events stream upstream server") {
			if err := checkSyntax(name, d.body); err != nil {
				return err
			}
		}
		i := slices.IndexFunc(nginxSyntaxes, func(s nginxSyntax) bool { return isOneOf(name, s.directiveNames) })
		if i >= 0 {
			if err := nginxSyntaxes[i].check(context, d); err != nil {
				return err
			}
		}
		isSingle := i >= 0 && !isOneOf(name, nginxRepeatableDirectives) || isOneOf(name, "proxy_timeout proxy_connect_timeout proxy_pass")
		if isSingle && slices.Contains(seen, name) {
			return d.errorf("%q directive is duplicate", name)
		}
		seen = append(seen, name)
	}
	return nil
}

func (s nginxSyntax) check(context string, d directive) error {
	name, count := d.words[0], len(d.words)-1
	switch {
	case !isOneOf(context, s.contexts):
		return d.errorf("%q directive is not allowed here", name)
	case d.isBlock:
		return d.errorf(`directive %q is not terminated by ";"`, name)
	case count < s.minArgs || count > s.maxArgs:
		return d.errorf("invalid number of arguments in %q directive", name)
	}
	switch value := d.words[1]; {
	case s.firstArgType == nginxArgFlag && !isOneOf(strings.ToLower(value), "on off"):
		return d.errorf(`invalid value %q in %q directive, it must be "on" or "off"`, value, name)
	case s.firstArgType == nginxArgNumber && !isDigits(value), name == "worker_priority" && !isDigits(strings.TrimPrefix(value, "-")):
		return d.errorf("%q directive invalid number", name)
	case s.firstArgType == nginxArgSize && !nginxSizePattern.MatchString(value), s.firstArgType == nginxArgTime &&
		!nginxTimePattern.MatchString(value),
		name == "worker_processes" && value != "auto" && !isDigits(value):
		return d.errorf("%q directive invalid value", name)
	case name == "worker_connections" && !isDigits(value):
		return d.errorf("invalid number %q", value)
	case name == "worker_cpu_affinity" && value != "auto" && strings.Trim(value, "01") != "":
		return d.errorf("invalid character %q in %q", strings.Trim(value, "01")[:1], name)
	case name == "use" && !isOneOf(value, "epoll poll select"):
		return d.errorf("invalid event type %q", value)
	case name == "zone" && count == 2 && !nginxSizePattern.MatchString(d.words[2]):
		return d.errorf("invalid zone size %q", d.words[2])
	case name == "access_log" && count == 1 && value != "off":
		return d.errorf("log format is not specified")
	case name == "error_log" && count > 1 && !isOneOf(d.words[2], "emerg alert crit error warn notice info debug") &&
		!strings.HasPrefix(d.words[2], "debug_"):
		return d.errorf("invalid log level %q", d.words[2])
	}
	return nil
}

// nginxModuleDirs are the directories in which the usual packages and a build from source install modules.
const nginxModuleDirs = "/usr/share/nginx/modules /usr/lib/nginx/modules /usr/lib64/nginx/modules /etc/nginx/modules /usr/local/nginx/modules"

// loadModule handles load_module. The stream module is assumed to exist in the usual module directories, although it has no file on the
// simulated disk.
func (n *nginxParser) loadModule(d directive) error {
	file := d.words[1]
	if !path.IsAbs(file) {
		file = path.Join("/usr/share/nginx", file) // relative paths start at nginx's --prefix; this is Debian's
	}
	switch {
	case path.Base(file) == "ngx_stream_module.so" &&
		isOneOf(path.Dir(file), nginxModuleDirs):
	case n.fileExists(file):
		n.reportIgnored(d.words...)
	default:
		return d.errorf("dlopen() %[1]q failed (%[1]s: cannot open shared object file: No such file or directory)", file)
	}
	return nil
}
