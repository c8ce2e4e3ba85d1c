# @summary Runs "failoverd enroll" with a token. Afterwards the class changes nothing, and needs no token.
#
# @param roles         What the host becomes. The token must allow each.
# @param token         From "failoverd token create". It works once.
# @param server        The host's name in failoverd; its short host name unless given.
# @param address       The address by which others reach it; failoverd finds it unless given.
# @param zone          Its failure domain.
# @param backup_store  dump: the object store for backups.
# @param proxy         web: where the proxy listens.
# @param targets       web: files to keep up to date, such as { 'php' => '/etc/shop/db.php' }.
# @param s3            dump and web: keys for S3 of this host's own, for its backups or for reading the config.
# @param packages      The packages of MySQL.
# @param unit          MySQL's systemd unit.
class failoverd::enroll (
  Array[Enum['watcher', 'database', 'dump', 'web'], 1] $roles,
  Optional[Variant[String[1], Sensitive[String[1]]]] $token = undef,
  Optional[String[1]] $server = undef,
  Optional[String[1]] $address = undef,
  Optional[String[1]] $zone = undef,
  Optional[String[1]] $backup_store = undef,
  Optional[String[1]] $proxy = undef,
  Hash[String[1], String[1]] $targets = {},
  Optional[Struct[{ id => String[1], key => Variant[String[1], Sensitive[String[1]]] }]] $s3 = undef,
  Array[String] $packages = ['mysql-server'],
  String $unit = $facts['os']['family'] ? { 'RedHat' => 'mysqld', default => 'mysql' },
) {
  include failoverd

  $lacks = $roles - $facts['failoverd_roles']
  $has_mysql = 'database' in $roles or 'dump' in $roles

  if $has_mysql {
    class { 'failoverd::mysql':
      packages  => $packages,
      unit      => $unit,
      directory => $facts['os']['family'] ? { 'RedHat' => '/etc/my.cnf.d', default => '/etc/mysql/mysql.conf.d' },
      is_new    => String('database' in $lacks or 'dump' in $lacks),
    }
  }

  unless $lacks.empty {
    unless $token {
      fail("This host is not ${lacks.join(' and ')} yet. Give failoverd::enroll a token of \"failoverd token create\".")
    }
    unless $failoverd::start {
      fail('failoverd::enroll needs a running system. For an image, install only the class failoverd.')
    }

    $path = ['/usr/local/bin', '/usr/bin', '/bin', '/usr/sbin', '/sbin']
    $token_file = '/run/failoverd-enroll.token'
    $options = {
      'name'         => $server,
      'address'      => $address,
      'zone'         => $zone,
      'role'         => $lacks.join(','),
      'backup-store' => if 'dump' in $lacks { $backup_store },
      'proxy'        => if 'web' in $lacks { $proxy },
    }
    $flags = $options.filter |$flag, $value| { $value =~ NotUndef }.map |$flag, $value| { "--${flag}=${value}" }
    $web_flags = $targets.filter |$kind, $file| { 'web' in $lacks }.map |$kind, $file| { "--target=${kind}=${file}" }
    $keys = $s3 ? {
      undef   => [],
      default => ["AWS_ACCESS_KEY_ID=${s3['id']}", "AWS_SECRET_ACCESS_KEY=${s3['key'].unwrap}"],
    }

    file { $token_file:
      content   => Sensitive($token.unwrap),
      owner     => 'root',
      group     => 'root',
      mode      => '0600',
      backup    => false,
      show_diff => false,
    }
    # A clone takes as long as the data is large.
    -> exec { 'failoverd enroll':
      command     => ['failoverd', 'enroll', "--token-file=${token_file}", '--yes'] + $flags + $web_flags,
      environment => $keys,
      path        => $path,
      timeout     => 0,
      require     => Package[$failoverd::package],
    }
    -> exec { "rm -f ${token_file}":
      path => $path,
    }
    if $has_mysql {
      Class['failoverd::mysql'] -> Exec['failoverd enroll']
    }
  }
}
