# Real programs: two HAProxy load balancers share a floating address through keepalived (VRRP), in
# front of two web servers. Requires keepalived, haproxy and --run-programs; see
# 'fusion docs programs'.
datacenter: keepalived
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
heartbeat: {interval: 1s, misses: 3}

clusters:
  - name: production
    rules:
      - {name: balancers-apart, kind: keep-apart, vms: "lb-*"}
      - {name: servers-apart, kind: keep-apart, vms: "web-*"}

flavours:
  small: {vcpus: 1, mhz: 2600, memory: 2GiB}

hosts:
  - {name: "cna-{:02d}", count: 4, cores: 8, mhz: 2600, memory: 64GiB, boot: 10s}

vms:
  - name: "lb-{}"
    count: 2
    flavour: small
    boot: 4s
    initial_host: [cna-01, cna-02]
    program:
      root: true  # to add the address, and to send VRRP
      run:
        - sh
        - -c
        - |
          haproxy -f haproxy.cfg &
          exec keepalived --dont-fork --log-console --no-syslog --vrrp -f $DATA/keepalived.conf
      environment: &path {PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
      ready: {run: [bash, -c, ": </dev/tcp/localhost/80 && : </dev/tcp/10.76.1.100/80"]}
      files:
        keepalived.conf: |
          vrrp_instance web {
            interface eth0
            virtual_router_id 1
            @lb-1 state MASTER
            @lb-1 priority 150
            @^lb-1 priority 100
            advert_int 1
            virtual_ipaddress {
              10.76.1.100
            }
          }
        haproxy.cfg: |
          global
            maxconn 500
          defaults
            mode http
            timeout connect 300ms
            timeout client 5s
            timeout server 5s
            option redispatch 1
          listen web
            bind :80
            http-response set-header X-Balancer ${VM}
            server web-1 web-1:80 check inter 500ms
            server web-2 web-2:80 check inter 500ms
  - name: "web-{}"
    count: 2
    flavour: small
    boot: 2s
    initial_host: [cna-03, cna-04]
    program:
      run: [haproxy, -f, haproxy.cfg]
      environment: *path
      ready: {http: 80}
      files:
        haproxy.cfg: |
          global
            maxconn 500
          frontend page
            mode http
            timeout client 5s
            bind :80
            http-request return content-type text/plain string ${VM}

probes:
  - {name: page, http: "http://10.76.1.100/", every: 100ms, timeout: 500ms}
