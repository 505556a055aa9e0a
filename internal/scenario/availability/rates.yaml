# How often parts of a cluster fail, and how long their repair takes. A file of your own replaces single entries:
# ksim topology compare --rates FILE. Repair times are assumptions, so begin with those.
#
# Two more kinds of failure count only if your file has them, since nobody publishes their rates:
#   link: {perYear: 2, repair: 10m}     # two zones cannot reach each other
#   process: {perYear: 0.1, repair: 5m} # a process hangs
machine:
  perYear: 0.56
  repair: 1h
  from: 1,000 failures in the first year of a cluster of 1,800 servers (Jeff Dean, Google I/O 2008)
disk:
  perYear: 0.0157
  repair: 4h # until somebody has noticed it and put in a new disk; a restore of etcd begins then
  from: 1.57% of 300,000 hard disks failed in 2024 (Backblaze Drive Stats for 2024)
zone:
  perYear: 0.1
  repair: 2h
  from: assumed, once in ten years
mistake:
  perYear: 0.17
  repair: 1h
  from: nearly 40% had a major outage by human error within three years (Uptime Institute, Outage Analysis 2025)
# A bad update, a full disk or an expired certificate hits all machines that do the same work. Manuals of IEC 61508-6
# expect 2 to 10% of the failures.
common: 5%
upgrade:
  perYear: 3
  from: Kubernetes has three minor releases a year
reboot:
  perYear: 12
  takes: 90s
  from: operating systems get patches every month
backup:
  every: 12h
  from: the default of k3s and RKE2 (--etcd-snapshot-schedule-cron); kubeadm makes no backups
