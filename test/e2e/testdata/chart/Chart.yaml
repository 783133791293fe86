apiVersion: v2
name: cache
description: An application chart that contains a KVCluster
version: 0.1.0
