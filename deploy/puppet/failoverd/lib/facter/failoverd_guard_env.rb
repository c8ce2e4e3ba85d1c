# Whether this host has a guard.env, which a person may have written.
Facter.add(:failoverd_guard_env) do
  setcode { !File.size?('/etc/failoverd/guard.env').nil? }
end
