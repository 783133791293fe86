# One control plane and three workers in three zones, as `make kind-up` starts them.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
kubeadmConfigPatches:
  - |
    kind: KubeletConfiguration
    failCgroupV1: false # hosts with cgroup v1 still exist; elsewhere this changes nothing
  - |
    kind: ClusterConfiguration
    apiVersion: kubeadm.k8s.io/v1beta4
    # There is only one of each. On a busy machine they would lose their leases, and restart with a backoff of minutes.
    controllerManager:
      extraArgs:
        - {name: enable-hostpath-provisioner, value: "true"}
        - {name: leader-elect, value: "false"}
        - {name: horizontal-pod-autoscaler-sync-period, value: 2s} # tests would wait 15s for each decision
    scheduler:
      extraArgs: [{name: leader-elect, value: "false"}]
    etcd:
      local:
        extraArgs: # the cluster is thrown away, and its disk is the one that our nodes' logs are synced to
          - name: unsafe-no-fsync
            value: "true"
  - | # the same for Kubernetes before 1.36
    kind: ClusterConfiguration
    apiVersion: kubeadm.k8s.io/v1beta3
    controllerManager:
      extraArgs: {leader-elect: "false", horizontal-pod-autoscaler-sync-period: 2s}
    scheduler:
      extraArgs: {leader-elect: "false"}
    etcd:
      local:
        extraArgs: {unsafe-no-fsync: "true"}
nodes:
  - role: control-plane
  - role: worker
    labels:
      topology.kubernetes.io/zone: zone-a
  - role: worker
    labels:
      topology.kubernetes.io/zone: zone-b
  - role: worker
    labels:
      topology.kubernetes.io/zone: zone-c
