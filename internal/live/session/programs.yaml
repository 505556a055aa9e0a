# What the commands that people type do, as far as their text tells: see commands.go. The patterns are for the beginning of a
# command: its program, then the words, then the flags. The first list that has a fitting one counts; a command that none
# fits may change something.

acts: # although they look like those below
  - kubectl\b.* --output-directory
  - journalctl\b.* --(rotate|vacuum|flush|sync|cursor-file)
  - openssl\b.* -out
  - sort\b.*( -[a-zA-Z]*o| --output)
  - sed\b.*( -[a-zA-Z]*i| --in-place|\bw\s)
  - awk\b.*(>|\||system)
  - find\b.* -(exec|ok|delete|fprint|fls)
  - date\b.*( -[a-z]*s| --set)
  - hostnamectl (set-|hostname \S)
  - (hostname|uniq) [^-] # the second file of uniq would be written

watches: # they go on to print changes, until somebody stops them
  - kubectl (get|events)\b.*( -A?wA?( |$)| --watch)
  - kubectl logs\b.*( -[a-z]*f( |$)| --follow)
  - (journalctl|tail)\b.*( -[a-z0-9]*[fF]| --follow)
  - crictl logs\b.*( -f( |$)| --follow)

reads:
  - kubectl (get|describe|logs|top|explain|events|version|cluster-info|api-resources|api-versions|diff|options)( |$)
  - kubectl (auth (can-i|whoami)|config (view|current-context|get-contexts|get-clusters|get-users)|rollout history)( |$)
  - etcdctl (get|version|endpoint (health|status|hashkv)|member list|alarm list|lease (list|timetolive))( |$)
  - etcdutl (version|snapshot status|hashkv)( |$)
  - kubeadm (version|certs check-expiration|token list|upgrade plan|config (print|images list))( |$)
  - systemctl (status|show|cat|list-[a-z]+|is-[a-z]+|get-default)( |$)
  - service \S+ status( |$)
  - crictl (ps|pods|images|logs|inspect|inspecti|inspectp|info|stats|version)( |$)
  - ip (a|addr|address|r|route|l|link|n|neigh)( show.*)?( -\S+)*$
  - apt (list|show|policy|search)( |$)
  - (comm|crontab -l|iptables-save|nproc|ping|strings)( |$)
  - openssl (x509|version|verify)( |$)
  - (apt-cache|awk|base64|basename|cat|column|cut|date|df|diff|dirname|dmesg|dpkg-query|du|echo|egrep|false)( |$)
  - (fgrep|find|free|grep|head|help|history|hostname|hostnamectl|id|journalctl|jq|ls|lscpu|md5sum|nl|paste)( |$)
  - (printf|ps|pwd|rev|sed|seq|sha256sum|sort|ss|tac|tail|tr|true|type|uname|uniq|uptime|wc|which|whoami)( |$)
