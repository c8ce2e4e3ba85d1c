#!/bin/bash
# janitor.sh DIR CGROUP SUBNET waits for the end of its standard input, which comes however the owner of the hosts ends.
# Then it removes what the hosts leave behind.
read -r
for _ in {1..300}; do
  [[ -d $2 ]] || break
  find "$2" -depth -type d -delete 2>/dev/null || sleep 0.1
done
for namespace in /run/netns/"$3"-*; do
  [[ ! -e $namespace ]] || ip netns del "${namespace##*/}"
done
rm -rf --one-file-system "$1"
[[ ! -d $2 ]]
