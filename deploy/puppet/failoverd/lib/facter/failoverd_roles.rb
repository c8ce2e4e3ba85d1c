# The roles that "failoverd init" and "failoverd enroll" have finished setting up on this host.
Facter.add(:failoverd_roles) do
  setcode do
    File.exist?('/etc/failoverd/enrolled') ? File.read('/etc/failoverd/enrolled').split : []
  end
end
