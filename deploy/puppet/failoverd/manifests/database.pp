# @summary A MySQL server: settings, a clean stop, accounts, and its place in a chain.
#
# @param accounts  User and password of the accounts probe, control and replication, for a new server.
#                  If the product has its own passwords, "failoverd passwords show" prints them.
# @param packages  The packages of MySQL.
# @param unit      MySQL's systemd unit.
# @param conf      The file for the settings, which MySQL reads last.
# @param data      MySQL's data directory.
# @param host      The name or address by which others reach the server.
# @param server_id Of this server alone; made of its IPv4 address unless given.
# @param settings  Further lines of my.cnf.
# @param product   The chain that the server enters. Without it the server is only prepared.
# @param server    Its name in failoverd.
# @param seat      What it is for: slave or dump.
# @param zone      Its failure domain.
# @param operator  The environment with which "failoverd server add" reaches the watchers: FAILOVERD_ENDPOINTS=… and so on.
# @param guard     Guard and rewind: the watchers, and the sources of a certificate from "failoverd tls cert --role guard --name SERVER".
#                  Without it neither is set up, unless the host has a guard.env of yours.
class failoverd::database (
  Hash[Enum['probe', 'control', 'replication'], Struct[{ user => String, password => Variant[String, Sensitive[String]] }]] $accounts,
  Array[String] $packages = ['mysql-server'],
  String $unit = $facts['os']['family'] ? { 'RedHat' => 'mysqld', default => 'mysql' },
  String $conf = $facts['os']['family'] ? { 'RedHat' => '/etc/my.cnf.d/zz-failoverd.cnf', default => '/etc/mysql/mysql.conf.d/zz-failoverd.cnf' },
  String $data = '/var/lib/mysql',
  String $host = $facts['networking']['fqdn'],
  Optional[Integer] $server_id = undef,
  Hash[String, Variant[String, Integer]] $settings = { 'bind_address' => '*' },
  Optional[String] $product = undef,
  String $server = $facts['networking']['hostname'],
  Enum['slave', 'dump'] $seat = 'slave',
  String $zone = '',
  Array[String] $operator = [],
  Optional[Struct[{ endpoints => Array[String], ca => String, cert => String, key => String }]] $guard = undef,
) {
  include failoverd

  $path = ['/usr/local/bin', '/usr/bin', '/bin', '/usr/sbin', '/sbin']
  $password = $accounts.map |String $name, Hash $account| {
    $value = $account['password'] ? { Sensitive => $account['password'].unwrap, default => $account['password'] }
    "FAILOVERD_${name.upcase}_PASSWORD=${value}"
  }
  $users = $accounts.map |String $name, Hash $account| { "--${name}-user=${account['user']}" }

  # The drop-in empties the file once the server has the accounts.
  exec { 'accounts for a new MySQL server':
    command     => ['failoverd', 'grants', '--init-file=/etc/failoverd/accounts.sql'] + $users,
    environment => $password,
    creates     => '/etc/failoverd/accounts.sql',
    onlyif      => "test ! -e ${data}/auto.cnf",
    path        => $path,
    require     => Package[$failoverd::package],
  }
  -> class { 'failoverd::mysql':
    packages  => $packages,
    unit      => $unit,
    directory => regsubst($conf, '/[^/]*$', ''),
    is_new    => 'test -s /etc/failoverd/accounts.sql',
  }
  contain failoverd::mysql

  if $guard {
    class { 'failoverd::guard':
      *       => $guard,
      data    => $data,
      require => Class['failoverd::mysql'],
      before  => File["/etc/systemd/system/${unit}.service.d/failoverd-rewind.conf"],
    }
    contain failoverd::guard
  }

  $octets = String($facts['networking']['ip']).split('[.]').map |String $octet| { Integer($octet, 10) }
  $number = $server_id ? {
    undef   => $octets.reduce(0) |Integer $sum, Integer $octet| { $sum * 256 + $octet },
    default => $server_id,
  }
  $common = regsubst(regsubst(file('failoverd/my.cnf'), '^server_id = .*$', "server_id = ${number}"), '^report_host = .*$', "report_host = ${host}")
  $further = $settings.map |String $name, Variant[String, Integer] $value| { "${name} = ${value}\n" }

  # mkdir -p: other modules may have this directory as well.
  $drop_ins = "/etc/systemd/system/${unit}.service.d"
  exec { "mkdir -p ${drop_ins}":
    creates => $drop_ins,
    path    => $path,
    require => Class['failoverd::mysql'],
  }
  file { $conf:
    content => "${common}\n[mysqld]\n${further.join('')}",
    mode    => '0644',
    require => Class['failoverd::mysql'],
  }
  file { "${drop_ins}/failoverd.conf":
    content => file('failoverd/mysqld-stop.conf'),
    mode    => '0644',
    require => Exec["mkdir -p ${drop_ins}"],
  }
  file { "${drop_ins}/failoverd-rewind.conf":
    ensure  => if $guard or $facts['failoverd_guard_env'] { 'file' } else { 'absent' },
    content => file('failoverd/mysqld-rewind.conf'),
    mode    => '0644',
    require => Exec["mkdir -p ${drop_ins}"],
  }
  file { "${drop_ins}/failoverd-accounts.conf":
    content => file('failoverd/mysqld-accounts.conf'),
    mode    => '0644',
    require => Exec["mkdir -p ${drop_ins}"],
  }

  if $failoverd::start {
    exec { "systemctl daemon-reload && systemctl reload ${unit}":
      path        => $path,
      provider    => shell,
      refreshonly => true,
      subscribe   => File[['failoverd', 'failoverd-rewind', 'failoverd-accounts'].map |String $file| { "${drop_ins}/${file}.conf" }],
    }
    # Only a new server is restarted. One of a chain may be the master: switch over, then restart it yourself.
    -> exec { "systemctl restart ${unit}":
      onlyif  => 'test -s /etc/failoverd/accounts.sql',
      path    => $path,
      require => File[$conf],
    }
    if $product {
      # Data, replication and rotation. It returns when the server serves. Once the server is in the inventory, failoverd goes
      # on by itself.
      exec { "failoverd server add ${product} ${server}":
        command     => ['failoverd', 'server', 'add', $product, $server, $host, "--seat=${seat}", "--zone=${zone}", '--reason=puppet', '--yes'],
        environment => $operator,
        unless      => "failoverd inventory | grep -q 'name: ${server},'",
        path        => $path,
        timeout     => 0,
        require     => Exec["systemctl restart ${unit}"],
      }
    }
  }
}
