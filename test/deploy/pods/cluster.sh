#!/bin/bash
# cluster.sh FOLDER
# Runs a Kubernetes cluster of one node until SIGTERM. It has its own network, mounts, process table and cgroup, so it
# changes nothing on the machine. FOLDER gets all files and logs.
# Kubernetes and containerd must be in PATH. The variables CNI, BASE, PROJECT and VERSION name the CNI plugins, the files
# of the base image, the checkout with the standalone binary, and the image's tag.
#
# Pods get an IPv6 address first, so the kubelet probes them over IPv6. There is no DNS and no kube-proxy.
set -euo pipefail
cd "$1"

if [ "${2:-}" != inside ]; then
  cgroup=$(findmnt -nfo TARGET -t cgroup2)/isthmus-test-$$
  mkdir "$cgroup"
  (echo $BASHPID >"$cgroup/cgroup.procs" && exec unshare -nmpiuC --fork --kill-child --mount-proc bash "$0" "$1" inside) &
  namespaces=$!
  trap 'kill -KILL $namespaces' TERM INT
  echo $namespaces >pid
  wait $namespaces || true
  until find "$cgroup" -depth -type d -delete 2>/dev/null; do sleep 0.2; done
  exit
fi

export KUBECONFIG=$PWD/kubeconfig HOME=$PWD TMPDIR=$PWD
hostname node1
ip link set lo up
ip address add 10.96.0.1/32 dev lo
# Without a fixed MAC address, the bridge changes it as pods come and go, and other pods lose the API server for a while.
ip link add cni0 address 02:00:00:00:00:01 type bridge
ip address add 10.244.0.1/24 dev cni0
ip address add fd00:244::1/64 dev cni0 nodad
ip link set cni0 up
mount -t cgroup2 none /sys/fs/cgroup
for folder in /run /var/log /var/lib; do mount -t tmpfs none $folder; done
# The container tools create /etc/cni, whatever their configuration says.
mkdir etc etc.work
mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/etc.work" none /etc
# The kubelet would change these kernel settings, which no namespace covers. It sees files with the values that it wants.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
mount --bind /dev/null /dev/kmsg
echo "127.0.0.1 localhost node1" >hosts
: >resolv.conf
for file in hosts resolv.conf; do mount --bind $file /etc/$file; done
mount --make-rshared /

mkdir cni
cat >cni/10-pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "cni0", "isGateway": true,
  "ipam": {
    "type": "host-local",
    "ranges": [[{ "subnet": "10.244.0.0/24" }], [{ "subnet": "fd00:244::/64" }]],
    "routes": [{ "dst": "0.0.0.0/0" }]
  }
}] }
END
cat >containerd.toml <<END
version = 2
root = "$PWD/containerd"
disabled_plugins = [
  "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs",
  "io.containerd.snapshotter.v1.devmapper", "io.containerd.internal.v1.opt",
]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = { bin_dir = "$CNI", conf_dir = "$PWD/cni" }
END
cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{ name: test, cluster: { server: "https://10.96.0.1", certificate-authority: $PWD/certs/apiserver.crt } }]
users: [{ name: admin, user: { token: admin } }]
contexts: [{ name: test, context: { cluster: test, user: admin } }]
current-context: test
END
chmod 600 kubeconfig
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: { memory.available: "0%", nodefs.available: "0%", imagefs.available: "0%" }
failSwapOn: false
featureGates: { KubeletInUserNamespace: true }
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
makeIPTablesUtilChains: false
oomScoreAdj: 0
protectKernelDefaults: true
volumePluginDir: /var/lib/kubelet/volume-plugins
END

containerd -c containerd.toml &>containerd.log &
etcd --data-dir /run/etcd --logger zap --log-level error &>etcd.log &
openssl genrsa -out accounts.key 2048 2>/dev/null
echo admin,admin,admin,system:masters >tokens.csv
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.244.0.1 --secure-port=443 --cert-dir=certs \
  --service-account-issuer=https://kubernetes.default.svc --service-account-key-file=accounts.key \
  --service-account-signing-key-file=accounts.key --authorization-mode=RBAC --token-auth-file=tokens.csv \
  --service-cluster-ip-range=10.96.0.0/16,fd00:96::/112 --kubelet-preferred-address-types=InternalIP \
  --enable-priority-and-fairness=false &>api.log &

# image NAME:TAG ARGUMENTS...
image() {
  local buildah=(buildah --root "$PWD/images" --runroot /run/images --storage-driver vfs)
  "${buildah[@]}" build --quiet --pull-never --isolation chroot --format docker --tag "localhost/$1" "${@:2}"
  "${buildah[@]}" push --quiet "localhost/$1" "docker-archive:/run/image.tar:docker.io/library/$1"
  ctr -n k8s.io images import /run/image.tar
  rm /run/image.tar
}
mkdir -p pause context/dist
echo 'int pause(void); int main(void) { for (;;) pause(); }' | gcc -x c -static -o pause/pause -
printf 'FROM scratch\nCOPY . /\nENV PATH=/usr/bin\nENTRYPOINT ["/pause"]\n' >Containerfile
cp "$PROJECT"/dist/isthmus-linux-"$(dpkg --print-architecture)" context/dist
cp "$PROJECT"/dist/isthmus-LICENSES context/dist
cp "$PROJECT"/LICENSE context
until ctr version &>/dev/null; do sleep 0.2; done
image pause:1 --file Containerfile pause
image base:1 --file Containerfile "$BASE"
image "isthmus:$VERSION" --file "$PROJECT/deploy/container/Containerfile" --build-arg BASE=localhost/base:1 \
  --build-arg LIBATOMIC=localhost/base:1 context

until kubectl get --raw /readyz &>/dev/null; do sleep 0.5; done
controllers=deployment,replicaset,statefulset,endpointslice,serviceaccount,root-ca-cert-publisher,garbagecollector
controllers+=,disruption,nodelifecycle,persistentvolume-binder,pvc-protection
kube-controller-manager --kubeconfig=kubeconfig --controllers=$controllers --service-account-private-key-file=accounts.key \
  --root-ca-file=certs/apiserver.crt --leader-elect=false --secure-port=0 --node-monitor-grace-period=300s &>controllers.log &
kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 &>scheduler.log &
kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip fd00:244::1,10.244.0.1 &>kubelet.log &
echo "the cluster has started"
# As the first process, this shell also collects the orphans of the container runtime.
wait
