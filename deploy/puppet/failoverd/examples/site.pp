# One machine of each kind, with files of yours. Let the values come from Hiera, and the passwords from hiera-eyaml.
node /^watcher/ {
  class { 'failoverd':
    files   => { 'ca.crt' => 'puppet:///modules/site/ca.crt', 'w1.crt' => 'puppet:///modules/site/w1.crt' },
    secrets => lookup('failoverd_secrets'),
  }
  class { 'failoverd::watcher': configuration => lookup('failoverd_watcher') }
}

node /^db/ {
  class { 'failoverd::database':
    accounts => lookup('failoverd_accounts'),
    product  => 'shop',
    zone     => 'a',
    guard    => {
      'endpoints' => ['10.0.0.11:7480', '10.0.1.11:7480', '10.0.2.11:7480'],
      'ca'        => 'puppet:///modules/site/ca.crt',
      'cert'      => "puppet:///modules/site/${facts['networking']['hostname']}.crt",
      'key'       => "puppet:///modules/site/${facts['networking']['hostname']}.key",
    },
    operator => ['FAILOVERD_ENDPOINTS=10.0.0.11:7480,10.0.1.11:7480', 'FAILOVERD_CA=/etc/failoverd/ca.crt',
      'FAILOVERD_CERT=/etc/failoverd/puppet.crt', 'FAILOVERD_KEY=/etc/failoverd/puppet.key'],
  }
}

node /^dump/ {
  class { 'failoverd::dump': configuration => lookup('failoverd_dump') }
}

node /^web/ {
  class { 'failoverd::web': configuration => lookup('failoverd_follow') }
}
