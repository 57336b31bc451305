name: shop
driver: uml
control-planes: 3
nodes: 2
init:
  proxy-mode: iptables
