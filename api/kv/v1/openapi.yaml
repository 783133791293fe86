# Generated from kv/v1/kv.proto. DO NOT EDIT.
components:
  responses:
    failure:
      content:
        application/json:
          schema:
            properties:
              code:
                type: string
              currentVersion:
                description: 'When a condition is not met; 0: no such key.'
                type: integer
              etag:
                description: That version as If-Match takes it.
                type: string
              message:
                type: string
              reason:
                type: string
            type: object
      description: '400: the message says what is wrong. 401: log in, or the login
        is wrong. 403: the user may not do this. 404: no such key. 409: a write may
        have been executed or not; without an idempotency key look before sending
        it again. 412: the condition is not met. 422: the sum does not fit, or the
        idempotency key has been used for another write. 503: certainly not executed;
        send it again. 507: memory or a volume is full.'
  schemas:
    backupProgress:
      description: A backup that is being made or read back.
      properties:
        done:
          description: Bytes of keys and values.
          type: integer
        name:
          type: string
        started:
          type: integer
        total:
          description: '0: not known yet.'
          type: integer
        verifying:
          description: It is being read back.
          type: boolean
      type: object
    changedElements:
      properties:
        added:
          description: How many elements are new.
          type: integer
        deleted:
          description: How many were there, and are gone.
          type: integer
        element:
          $ref: '#/components/schemas/element'
        elements:
          items:
            $ref: '#/components/schemas/element'
          type: array
        etag:
          description: The version as If-Match takes it.
          type: string
        length:
          description: How many elements the key has now.
          type: integer
        version:
          format: uint64
          type: string
      type: object
    collection:
      properties:
        elements:
          items:
            $ref: '#/components/schemas/element'
          type: array
        etag:
          description: The version as If-Match takes it.
          type: string
        expires:
          format: date-time
          type: string
        key:
          type: string
        keyBase64:
          description: The key, if it is not valid UTF-8.
          type: string
        length:
          description: How many elements the key has.
          type: integer
        page:
          description: 'Goes on after these elements; missing: they were the last.'
          type: string
        type:
          description: Streams can only be read and deleted here.
          enum:
          - hash
          - list
          - set
          - sorted_set
          - stream
        version:
          type: integer
      required:
      - type
      - elements
      type: object
    connect.Error:
      description: An error of the Connect protocol.
      properties:
        code:
          description: Such as not_found or unavailable.
          type: string
        details:
          items:
            properties:
              debug:
                description: The detail as JSON.
              type:
                description: The full name of the detail's message.
                type: string
              value:
                description: The detail in protobuf's binary form, as base64.
                type: string
            type: object
          type: array
        message:
          type: string
      type: object
    consumerGroup:
      properties:
        consumers:
          items:
            properties:
              name:
                type: string
              nameBase64:
                type: string
              seen:
                format: date-time
                type: string
            type: object
          type: array
        entriesRead:
          description: Missing if it is unknown.
          type: integer
        lastDeliveredId:
          type: string
        name:
          type: string
        nameBase64:
          type: string
        pending:
          items:
            properties:
              consumer:
                type: string
              consumerBase64:
                type: string
              delivered:
                format: date-time
                type: string
              deliveries:
                type: integer
              id:
                type: string
            type: object
          type: array
      type: object
    element:
      properties:
        expires:
          description: 'When the field of a hash ceases to exist; missing: never.'
          format: date-time
          type: string
        fields:
          description: Of an entry of a stream, each with a name and a value.
          items:
            $ref: '#/components/schemas/element'
          type: array
        name:
          description: The field of a hash, or the member of a set or a sorted set.
          type: string
        nameBase64:
          description: The name, if it is not valid UTF-8.
          type: string
        score:
          description: 'Of a member of a sorted set: a number, inf or -inf.'
          type:
          - number
          - string
        value:
          description: What the field holds, or the element of a list.
          type: string
        valueBase64:
          description: The value, if it is not valid UTF-8.
          type: string
      type: object
    kv.v1.BatchRequest:
      properties:
        atomic:
          description: |-
            All operations are executed at one moment, or none: when a condition is not met
            or a value is no integer the call fails and nothing has changed.
          type: boolean
        database:
          description: In which of the databases 0 to 15 the keys are whose operation
            names none, or 0.
          type: integer
        idempotencyKey:
          description: |-
            Executes the operations once, however often they are sent. What could not be executed
            yet when the batch is sent again is executed then. Partitions of which the batch only
            reads are read again.
          type: string
        operations:
          description: Up to 10,000. Those on one key are executed in this order.
          items:
            $ref: '#/components/schemas/kv.v1.Operation'
          type: array
      type: object
    kv.v1.BatchResponse:
      properties:
        atomic:
          description: |-
            All operations were executed at one moment: it was asked for, or all keys happen
            to lie in one partition. Otherwise each stands for itself.
          type: boolean
        results:
          description: One for each operation, in the same order.
          items:
            $ref: '#/components/schemas/kv.v1.OperationResult'
          type: array
      type: object
    kv.v1.ClusterRequest:
      properties: {}
      type: object
    kv.v1.ClusterResponse:
      properties:
        clusterId:
          description: Random, made with the cluster.
          type: string
        databases:
          description: |-
            How many databases there are. Where it is 0 or 1, not all nodes know them yet; older ones take each request for
            one about database 0.
          type: integer
        epoch:
          description: The version of the ring's membership.
          format: uint64
          type:
          - string
          - integer
        mapRevision:
          description: The version of the map; every epoch is a new map.
          format: uint64
          type:
          - string
          - integer
        members:
          items:
            $ref: '#/components/schemas/kv.v1.Member'
          type: array
        nodeId:
          description: The node that answered.
          type: string
        partitions:
          description: By number. Partition p has the slots from p*16384/n on, of
            n partitions.
          items:
            $ref: '#/components/schemas/kv.v1.Partition'
          type: array
        replicationFactor:
          type: integer
        virtualNodes:
          type: integer
        wholeDatabases:
          description: Whether database 0 lies in one partition, as all others do.
            Otherwise it is spread over all partitions.
          type: boolean
      type: object
    kv.v1.Consistency:
      description: |-
        Consistency says which replicas may answer a read.
        - CONSISTENCY_UNSPECIFIED: The cluster's setting: linearizable, unless it was made to say otherwise.
        - CONSISTENCY_ANY_REPLICA: Any replica may answer, possibly from an earlier state.
      enum:
      - CONSISTENCY_UNSPECIFIED
      - CONSISTENCY_ANY_REPLICA
      type: string
    kv.v1.DeleteElementsRequest:
      properties:
        count:
          description: 'How many to delete from there, up to 10,000; 0: one.'
          type: integer
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        idempotencyKey:
          description: 'Executes the write once, however often it is sent; not set:
            each time.'
          type: string
        ifVersion:
          description: Deletes only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        key:
          contentEncoding: base64
          type: string
        names:
          description: The fields or members to delete, up to 10,000.
          items:
            contentEncoding: base64
            type: string
          type: array
        returnElements:
          description: Asks for the elements. Those that do not fit into 1 MiB then
            stay, or with an idempotency key into 64 KiB.
          type: boolean
        start:
          description: 'Of a list or a sorted set: deletes from this element on, from
            0; a negative number counts from the end.'
          format: int64
          type:
          - string
          - integer
      type: object
    kv.v1.DeleteElementsResponse:
      properties:
        deleted:
          description: How many were there, and are gone.
          format: uint64
          type:
          - string
          - integer
        elements:
          description: Those, if they were asked for.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        length:
          description: 'How many elements the key still has; 0: it is gone.'
          format: uint64
          type:
          - string
          - integer
        type:
          $ref: '#/components/schemas/kv.v1.Type'
          description: What the key holds, or held.
        version:
          description: The version that the key has now.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.DeleteRequest:
      properties:
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        idempotencyKey:
          description: 'Executes the write once, however often it is sent; not set:
            each time.'
          type: string
        ifVersion:
          description: Deletes only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        key:
          contentEncoding: base64
          type: string
        returnPrevious:
          description: Asks for what the key held before.
          type: boolean
      type: object
    kv.v1.DeleteResponse:
      properties:
        deleted:
          description: Whether there was such a key.
          type: boolean
        previous:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: What the key held before, if that was asked for and there was
            something.
      type: object
    kv.v1.DumpRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: Of which of the databases 0 to 15.
          type: integer
        limit:
          description: As in ScanRequest.
          format: uint64
          type:
          - string
          - integer
        pageToken:
          contentEncoding: base64
          description: Goes on where an earlier Scan or Dump with the same prefix
            stopped.
          type: string
        prefix:
          contentEncoding: base64
          description: Only keys that begin with this.
          type: string
        withElements:
          description: |-
            Also dumps hashes, lists, sets and sorted sets, with their elements. Without it Dump fails at the first
            of them, since programs that know only strings would take it for an empty one.
          type: boolean
      type: object
    kv.v1.DumpResponse:
      properties:
        items:
          items:
            $ref: '#/components/schemas/kv.v1.KeyValue'
          type: array
        pageToken:
          contentEncoding: base64
          description: Goes on after these items; empty when they were the last.
          type: string
      type: object
    kv.v1.Element:
      description: Element is one of those that a hash, a list, a set, a sorted set
        or a stream has.
      properties:
        expireTime:
          description: 'When the field of a hash ceases to exist; not set: never.'
          format: date-time
          type: string
        fields:
          description: Of an entry of a stream, each with a name and a value.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        name:
          contentEncoding: base64
          description: The field of a hash, the member of a set or a sorted set, or
            the ID of an entry. Lists have no names.
          type: string
        score:
          description: Of a member of a sorted set.
          type: number
        value:
          contentEncoding: base64
          description: What the field of a hash holds, or the element of a list.
          type: string
      type: object
    kv.v1.ErrorDetail:
      description: ErrorDetail is attached to every error of this API.
      properties:
        currentVersion:
          description: 'The version that the key has when a condition is not met;
            0: there is no such key.'
          format: uint64
          type:
          - string
          - integer
        oldestRevision:
          description: The oldest revision that is kept, when the one asked for is
            not, and its partition.
          format: uint64
          type:
          - string
          - integer
        operation:
          description: Which operation of an atomic Batch failed, from 0.
          type: integer
        partition:
          type: integer
        reason:
          $ref: '#/components/schemas/kv.v1.Reason'
      type: object
    kv.v1.Event:
      description: Event is one change.
      properties:
        item:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: The key, and for a Put its value.
        kind:
          $ref: '#/components/schemas/kv.v1.Event.Kind'
        partition:
          type: integer
        revision:
          description: The partition's revision that the change made; of a Put it
            is the version.
          format: uint64
          type:
          - string
          - integer
        valueOmitted:
          description: |-
            The value was too long to be kept for watches: get it. Of elements it is also set if there are many, or
            if the key has changed again.
          type: boolean
      type: object
    kv.v1.GetElementsRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        key:
          contentEncoding: base64
          type: string
        limit:
          description: 'Returns at most so many; 0: a page.'
          type: integer
        names:
          description: Only the elements with these names, up to 10,000; those that
            are not there are left out.
          items:
            contentEncoding: base64
            type: string
          type: array
        pageToken:
          contentEncoding: base64
          description: Goes on after an earlier page of the same request, which had
            this token.
          type: string
        start:
          description: 'Of a list or a sorted set: begins with this element, from
            0; a negative number counts from the end.'
          format: int64
          type:
          - string
          - integer
      type: object
    kv.v1.GetElementsResponse:
      properties:
        elements:
          description: |-
            Up to 1,000, and about 1 MiB. If the key changes between two pages, fields and members that are there
            all the time come once; in lists and sorted sets the places may have moved.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        expireTime:
          description: 'When the key ceases to exist; not set: never.'
          format: date-time
          type: string
        length:
          description: How many elements the key has.
          format: uint64
          type:
          - string
          - integer
        pageToken:
          contentEncoding: base64
          description: Goes on after these elements; empty when they were the last.
          type: string
        type:
          $ref: '#/components/schemas/kv.v1.Type'
        version:
          description: Of the key. If it is the same for all pages, nothing has changed
            between them.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.GetRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        key:
          contentEncoding: base64
          type: string
      type: object
    kv.v1.GetResponse:
      properties:
        item:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: Not set, in the results of a Batch, when there is no such key.
      type: object
    kv.v1.IncrementElementRequest:
      properties:
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        delta:
          description: |-
            To a decimal integer in a hash.
            One of those that set by.
          format: int64
          type:
          - string
          - integer
        idempotencyKey:
          description: 'Executes the write once, however often it is sent; not set:
            each time.'
          type: string
        key:
          contentEncoding: base64
          type: string
        name:
          contentEncoding: base64
          description: The field of a hash or the member of a sorted set.
          type: string
        score:
          description: |-
            To the score of a member of a sorted set.
            One of those that set by.
          type: number
      type: object
    kv.v1.IncrementElementResponse:
      properties:
        element:
          $ref: '#/components/schemas/kv.v1.Element'
          description: The element as it is now.
        version:
          description: The version that the key has now.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.IncrementRequest:
      properties:
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        delta:
          description: 'What to add; it may be negative. Not set: 1.'
          format: int64
          type:
          - string
          - integer
        idempotencyKey:
          description: 'Executes the write once, however often it is sent; not set:
            each time.'
          type: string
        key:
          contentEncoding: base64
          type: string
      type: object
    kv.v1.IncrementResponse:
      properties:
        value:
          description: The sum.
          format: int64
          type:
          - string
          - integer
        version:
          description: The version of the new value.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.KeyValue:
      description: KeyValue is a key and what it holds.
      properties:
        continued:
          description: 'In a Dump: these are more elements of the key that the item
            before is about.'
          type: boolean
        elements:
          description: In a Dump and in a Watch, what a key has that is no string.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        expireTime:
          description: 'When the key ceases to exist; not set: never.'
          format: date-time
          type: string
        key:
          contentEncoding: base64
          type: string
        type:
          $ref: '#/components/schemas/kv.v1.Type'
        value:
          contentEncoding: base64
          description: Of a string; other types have elements.
          type: string
        version:
          description: |-
            Identifies this value of the key. It is the revision of the key's partition at
            which the key was set.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.Member:
      description: Member is a node of the cluster.
      properties:
        clusterAddress:
          description: Where it serves Redis Cluster clients.
          type: string
        httpAddress:
          description: Where it serves this API, as host:port.
          type: string
        id:
          type: string
        name:
          description: 'Its seat: the name of a pod, or n1 in a local cluster.'
          type: string
        respAddress:
          description: Where it serves Redis clients.
          type: string
        state:
          description: Active, Leaving or Lost.
          type: string
        zone:
          type: string
      type: object
    kv.v1.Operation:
      description: |-
        Operation is one step of a Batch. The requests mean what they mean alone, but have no
        idempotency key of their own.
      properties:
        delete:
          $ref: '#/components/schemas/kv.v1.DeleteRequest'
          description: One of those that set operation.
        get:
          $ref: '#/components/schemas/kv.v1.GetRequest'
          description: One of those that set operation.
        increment:
          $ref: '#/components/schemas/kv.v1.IncrementRequest'
          description: One of those that set operation.
        put:
          $ref: '#/components/schemas/kv.v1.PutRequest'
          description: One of those that set operation.
      type: object
    kv.v1.OperationError:
      description: OperationError says why one operation of a Batch failed.
      properties:
        code:
          description: The code that the call would have failed with alone, such as
            failed_precondition.
          type: string
        detail:
          $ref: '#/components/schemas/kv.v1.ErrorDetail'
        message:
          type: string
      type: object
    kv.v1.OperationResult:
      description: OperationResult is what became of one operation.
      properties:
        delete:
          $ref: '#/components/schemas/kv.v1.DeleteResponse'
          description: One of those that set result.
        error:
          $ref: '#/components/schemas/kv.v1.OperationError'
          description: |-
            It failed, and others may not have.
            One of those that set result.
        get:
          $ref: '#/components/schemas/kv.v1.GetResponse'
          description: One of those that set result.
        increment:
          $ref: '#/components/schemas/kv.v1.IncrementResponse'
          description: One of those that set result.
        put:
          $ref: '#/components/schemas/kv.v1.PutResponse'
          description: One of those that set result.
      type: object
    kv.v1.Partition:
      description: Partition is a run of neighbouring slots.
      properties:
        firstSlot:
          type: integer
        lastSlot:
          type: integer
        leader:
          description: The node that leads; empty during an election.
          type: string
        preferred:
          description: The nodes that the ring prefers for it, best first.
          items:
            type: string
          type: array
        voters:
          description: The nodes whose copies count for a majority; empty until a
            leader was heard of.
          items:
            type: string
          type: array
      type: object
    kv.v1.PutElementsRequest:
      properties:
        at:
          description: |-
            In the place of those that are there, from this one on.
            One of those that set place.
          format: int64
          type:
          - string
          - integer
        before:
          description: |-
            Before this element, from 0; a negative number counts from the end.
            One of those that set place.
          format: int64
          type:
          - string
          - integer
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        elements:
          description: 1 to 10,000. Those with names take the place of others of the
            same name.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        idempotencyKey:
          description: 'Executes the write once, however often it is sent; not set:
            each time.'
          type: string
        ifAbsent:
          description: Puts only if there is no such key.
          type: boolean
        ifVersion:
          description: Puts only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        key:
          contentEncoding: base64
          type: string
        replace:
          description: Leaves nothing of what the key held, whatever its type was.
          type: boolean
        ttl:
          description: 'How long the key lives from now on, a millisecond at least;
            not set: as before, or for ever.'
          examples:
          - 60s
          - 0.250s
          type: string
        type:
          $ref: '#/components/schemas/kv.v1.Type'
          description: 'What the key holds, or will if there is no such key: no string.'
      type: object
    kv.v1.PutElementsResponse:
      properties:
        added:
          description: How many of the elements are new.
          format: uint64
          type:
          - string
          - integer
        length:
          description: How many elements the key has now.
          format: uint64
          type:
          - string
          - integer
        version:
          description: The version that the key has now.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.PutRequest:
      properties:
        database:
          description: In which of the databases 0 to 15 the key is.
          type: integer
        idempotencyKey:
          description: 'Executes the write once, however often it is sent; not set:
            each time.'
          type: string
        ifAbsent:
          description: Puts only if there is no such key.
          type: boolean
        ifVersion:
          description: Puts only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        keepTtl:
          description: Keeps the expiry time that the key has.
          type: boolean
        key:
          contentEncoding: base64
          type: string
        returnPrevious:
          description: Asks for what the key held before.
          type: boolean
        ttl:
          description: 'How long the key lives, a millisecond at least; not set: for
            ever.'
          examples:
          - 60s
          - 0.250s
          type: string
        value:
          contentEncoding: base64
          type: string
      type: object
    kv.v1.PutResponse:
      properties:
        previous:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: What the key held before, if that was asked for and there was
            something.
        version:
          description: The version of the new value.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.Reason:
      description: |-
        Reason says what an error means, finer than its code.
        - REASON_INVALID: InvalidArgument: the message says what is wrong.
        - REASON_KEY_NOT_FOUND: NotFound: there is no such key.
        - REASON_CONDITION_NOT_MET: FailedPrecondition: the key has another version, or none, or is there.
        - REASON_NOT_AN_INTEGER: FailedPrecondition: the value to increment is no integer.
        - REASON_OVERFLOW: OutOfRange: the sum does not fit into 64 bits.
        - REASON_NOT_EXECUTED: Unavailable: certainly not executed; it can be sent again.
        - REASON_OUTCOME_UNKNOWN: Aborted: executed or not, or yet to be. Without an idempotency key do not simply send it again.
        - REASON_OUT_OF_MEMORY: ResourceExhausted: the memory limit was reached; reads and deletes go on.
        - REASON_DISK_FULL: ResourceExhausted: a volume is almost full; reads and deletes go on.
        - REASON_COMPACTED: OutOfRange: the changes after the revision to begin at are not kept any more. Read the keys anew, and watch from before that.
        - REASON_KEY_REUSED: InvalidArgument: the idempotency key has been used for another write.
        - REASON_NOAUTH: Unauthenticated: the cluster serves only who has logged in.
        - REASON_WRONGPASS: Unauthenticated: there is no such user, the password is not his, or he is off.
        - REASON_NOPERM: PermissionDenied: the user may not do this, or not with this key.
        - REASON_WRONG_TYPE: FailedPrecondition: the key holds another type than the call is for.
      enum:
      - REASON_UNSPECIFIED
      - REASON_INVALID
      - REASON_KEY_NOT_FOUND
      - REASON_CONDITION_NOT_MET
      - REASON_NOT_AN_INTEGER
      - REASON_OVERFLOW
      - REASON_NOT_EXECUTED
      - REASON_OUTCOME_UNKNOWN
      - REASON_OUT_OF_MEMORY
      - REASON_DISK_FULL
      - REASON_COMPACTED
      - REASON_KEY_REUSED
      - REASON_NOAUTH
      - REASON_WRONGPASS
      - REASON_NOPERM
      - REASON_WRONG_TYPE
      type: string
    kv.v1.ScanRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: Of which of the databases 0 to 15.
          type: integer
        limit:
          description: 'Ends the stream when so many keys were sent. 0: all.'
          format: uint64
          type:
          - string
          - integer
        pageToken:
          contentEncoding: base64
          description: Goes on where an earlier Scan or Dump with the same prefix
            stopped.
          type: string
        prefix:
          contentEncoding: base64
          description: Only keys that begin with this.
          type: string
      type: object
    kv.v1.ScanResponse:
      properties:
        items:
          description: Without values.
          items:
            $ref: '#/components/schemas/kv.v1.KeyValue'
          type: array
        pageToken:
          contentEncoding: base64
          description: Goes on after these items; empty when they were the last.
          type: string
      type: object
    kv.v1.SizeRequest:
      properties:
        database:
          description: Of which of the databases 0 to 15.
          type: integer
      type: object
    kv.v1.SizeResponse:
      properties:
        keys:
          description: Keys that have expired count until they are deleted, a moment
            later.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.Type:
      description: |-
        Type is that of what a key holds.
        - TYPE_HASH: Fields, each with a value.
        - TYPE_LIST: Values in the order in which they were put.
        - TYPE_SET: Members, each once.
        - TYPE_SORTED_SET: Members with a score each, in the order of the scores.
        - TYPE_STREAM: Entries with an ID and fields each, in the order of their IDs. They are read here, and written by the commands of Redis.
      enum:
      - TYPE_STRING
      - TYPE_HASH
      - TYPE_LIST
      - TYPE_SET
      - TYPE_SORTED_SET
      - TYPE_STREAM
      type: string
    kv.v1.WatchRequest:
      properties:
        afterVersion:
          description: |-
            After the change that gave the key this version; only for a key.
            One of those that set start.
          format: uint64
          type:
          - string
          - integer
        database:
          description: Of which of the databases 0 to 15.
          type: integer
        heartbeat:
          description: 'How often to send a message when nothing changes, 100 ms at
            least; not set: 5 s.'
          examples:
          - 60s
          - 0.250s
          type: string
        key:
          contentEncoding: base64
          description: |-
            Only this key.
            One of those that set target.
          type: string
        prefix:
          contentEncoding: base64
          description: |-
            All keys that begin with this; empty: all keys.
            One of those that set target.
          type: string
        resumeToken:
          contentEncoding: base64
          description: |-
            After the message that had this token, of a watch of the same key or prefix.
            One of those that set start.
          type: string
      type: object
    kv.v1.WatchResponse:
      properties:
        events:
          description: 'None: the watch is alive, and nothing has changed. The first
            message has none.'
          items:
            $ref: '#/components/schemas/kv.v1.Event'
          type: array
        resumeToken:
          contentEncoding: base64
          description: Goes on after this message. Everything up to there was sent.
          type: string
      type: object
    restoredKey:
      properties:
        continued:
          description: Adds the elements instead of replacing the key.
          type: boolean
        db:
          maximum: 15
          minimum: 0
          type: integer
        elements:
          items:
            $ref: '#/components/schemas/element'
          type: array
        expires:
          format: date-time
          type: string
        keyBase64:
          type: string
        type:
          description: Missing for a string.
          enum:
          - hash
          - list
          - set
          - sorted_set
        valueBase64:
          type: string
      type: object
    stream:
      description: The state of a stream, in its first line; continued lines list
        the pending entries of its groups. Missing if the user may not run XINFO STREAM
        and XPENDING.
      properties:
        entriesAdded:
          type: integer
        groups:
          items:
            $ref: '#/components/schemas/consumerGroup'
          type: array
        lastId:
          type: string
        maxDeletedId:
          type: string
      type: object
  securitySchemes:
    password:
      scheme: basic
      type: http
    token:
      scheme: bearer
      type: http
info:
  description: |
    Keys and values of a ringkv cluster. Any node serves any key.

    /v1/... is for curl: keys are in the path, values are plain bodies, versions are
    ETags. /kv.v1.KV/... is the same service as gRPC and Connect.

    A cluster with users wants to know who calls: name and password, or a token.
  title: ringkv
  version: v1
openapi: 3.1.0
paths:
  /kv.v1.KV/Batch:
    post:
      description: Batch executes several operations, atomically if it is asked to.
      operationId: KV_Batch
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.BatchRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.BatchResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Cluster:
    post:
      description: Cluster returns who is in the cluster and who leads each partition.
      operationId: KV_Cluster
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.ClusterRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.ClusterResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Delete:
    post:
      description: |-
        Delete removes a key. It fails with FailedPrecondition when its condition is not
        met; that there is no such key is no failure.
      operationId: KV_Delete
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.DeleteRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DeleteResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/DeleteElements:
    post:
      description: |-
        DeleteElements takes elements out, by name or by place, and can return them: so it also takes the
        next from a queue. A key without elements is gone.
      operationId: KV_DeleteElements
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.DeleteElementsRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DeleteElementsResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Dump:
    post:
      description: |-
        Dump streams keys with their values. It sees each key as Scan does; it is no
        snapshot of one moment.

        The answer is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs.
      operationId: KV_Dump
      requestBody:
        content:
          application/connect+json:
            schema:
              $ref: '#/components/schemas/kv.v1.DumpRequest'
        required: true
      responses:
        "200":
          content:
            application/connect+json:
              schema:
                $ref: '#/components/schemas/kv.v1.DumpResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Get:
    post:
      description: Get returns what a key holds. It fails with NotFound when there
        is no such key.
      operationId: KV_Get
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.GetRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.GetResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/GetElements:
    post:
      description: |-
        GetElements returns what a hash, a list, a set or a sorted set has, a page at a time. It fails
        with NotFound when there is no such key.
      operationId: KV_GetElements
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.GetElementsRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.GetElementsResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Increment:
    post:
      description: |-
        Increment adds to a decimal integer, beginning at 0, and keeps its expiry time.
        It fails with FailedPrecondition when the value is no integer, and with
        OutOfRange when the sum does not fit into 64 bits.
      operationId: KV_Increment
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.IncrementRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.IncrementResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/IncrementElement:
    post:
      description: |-
        IncrementElement adds to an integer in a hash, beginning at 0, or to the score of a member of a
        sorted set. It fails as Increment does.
      operationId: KV_IncrementElement
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.IncrementElementRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.IncrementElementResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Put:
    post:
      description: Put sets a key. It fails with FailedPrecondition when its condition
        is not met.
      operationId: KV_Put
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.PutRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.PutResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/PutElements:
    post:
      description: |-
        PutElements adds elements to a key, or replaces those that it has, all at one moment. It fails
        with FailedPrecondition when the key holds another type.
      operationId: KV_PutElements
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.PutElementsRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.PutElementsResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Scan:
    post:
      description: |-
        Scan streams the keys of the cluster, without values. Each key that is there from
        the beginning to the end is seen exactly once; keys come in no useful order. Keys that
        the user may not read are left out, here and in Dump and Watch.

        The answer is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs.
      operationId: KV_Scan
      requestBody:
        content:
          application/connect+json:
            schema:
              $ref: '#/components/schemas/kv.v1.ScanRequest'
        required: true
      responses:
        "200":
          content:
            application/connect+json:
              schema:
                $ref: '#/components/schemas/kv.v1.ScanResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Size:
    post:
      description: Size returns the number of keys in a database.
      operationId: KV_Size
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.SizeRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.SizeResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /kv.v1.KV/Watch:
    post:
      description: |-
        Watch streams the changes of a key, or of all keys with a prefix, from a revision on.
        Of each partition it sends every change once, in order, also while leaders change;
        partitions have no order among each other. Any node serves any watch. It ends with
        Unavailable when the rights of its user change, and can go on with its token.

        The answer is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs.
      operationId: KV_Watch
      requestBody:
        content:
          application/connect+json:
            schema:
              $ref: '#/components/schemas/kv.v1.WatchRequest'
        required: true
      responses:
        "200":
          content:
            application/connect+json:
              schema:
                $ref: '#/components/schemas/kv.v1.WatchResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.KV
  /v1/backups:
    get:
      description: Returns which backups there are, and up to when the cluster can
        be restored. It needs the right to LASTSAVE.
      operationId: listBackups
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  archivedTo:
                    description: The moment up to which every write is in the place.
                    type: integer
                  backups:
                    description: The newest first.
                    items:
                      properties:
                        bytes:
                          description: Of keys and values.
                          type: integer
                        clusterID:
                          type: string
                        damage:
                          description: What was wrong then.
                          type: string
                        identity:
                          description: The name of the cluster that made the backup.
                          type: object
                        incomplete:
                          description: It was begun and not finished, and cannot be
                            restored.
                          type: boolean
                        keys:
                          type: integer
                        name:
                          type: string
                        partitions:
                          type: integer
                        restorableTo:
                          description: Up to when the writes after it can be restored.
                          type: integer
                        stored:
                          description: Bytes that it takes in its place.
                          type: integer
                        taken:
                          description: The moment that it is of.
                          type: integer
                        verified:
                          description: 'When it was last read back whole; missing:
                            never.'
                          type: integer
                        version:
                          description: Of the node that made it.
                          type: string
                      type: object
                    type: array
                  looked:
                    description: When the place was last read.
                    type: integer
                  next:
                    description: When the next one is made.
                    type: integer
                  others:
                    description: The other clusters that have backups in the location.
                    items:
                      type: object
                    type: array
                  problem:
                    description: What keeps backups from being made.
                    properties:
                      message:
                        type: string
                      reason:
                        type: string
                    type: object
                  running:
                    $ref: '#/components/schemas/backupProgress'
                  settings:
                    description: Where backups go, and when they are made.
                    type: object
                type: object
          description: The backups. All times are Unix milliseconds.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    post:
      description: Begins to make a backup. It needs the right to BGSAVE.
      operationId: startBackup
      requestBody:
        content:
          application/json:
            schema:
              properties:
                name:
                  description: 'Up to 63 letters, digits, dashes, underscores and
                    dots; missing: the time.'
                  type: string
              type: object
      responses:
        "202":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/backupProgress'
          description: It has begun. The list of backups tells when it is there.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/cluster:
    get:
      description: Returns who is in the cluster and who leads each partition.
      operationId: cluster
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.ClusterResponse'
          description: The cluster.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/elements/:
    delete:
      description: Takes elements out, by name or by place. A key without elements
        is gone.
      operationId: deleteOddElements
      parameters:
      - description: These fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: 'Of a list or a sorted set: from this element on, from 0; a negative
          number counts from the end.'
        in: query
        name: start
        schema:
          type: integer
      - description: 'How many from there; missing: one.'
        in: query
        name: count
        schema:
          type: integer
      - description: Returns them.
        in: query
        name: return
        schema:
          type: boolean
      - description: The version that the key must have.
        in: header
        name: If-Match
        schema:
          type: string
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/changedElements'
          description: The change is made.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns what a hash, a list, a set or a sorted set has, up to 1,000
        elements and about 1 MiB at a time.
      operationId: getOddElements
      parameters:
      - description: Only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: 'Of a list or a sorted set: begins with this element, from 0;
          a negative number counts from the end.'
        in: query
        name: start
        schema:
          type: integer
      - description: 'The most elements to send; 0: a page.'
        in: query
        name: limit
        schema:
          type: integer
      - description: Goes on where the page of an answer says.
        in: query
        name: page
        schema:
          type: string
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/collection'
          description: The elements.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: A key that is empty, . or .., which a path cannot have.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: Adds these elements, or with name and either add or score adds
        to one of them.
      operationId: addOddElements
      parameters:
      - description: 'Of a list: puts them before this element, from 0; a negative
          number counts from the end.'
        in: query
        name: before
        schema:
          type: integer
      - description: 'Of a list: puts them in the place of those from this one on.'
        in: query
        name: at
        schema:
          type: integer
      - description: The field or member to add to; there is no body then.
        in: query
        name: name
        schema:
          type: string
      - description: What to add to an integer in a hash.
        in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: What to add to the score of a member of a sorted set.
        in: query
        name: score
        schema:
          type: number
      - description: 'How long the key lives: seconds, or a duration such as 1h30m.'
        in: query
        name: ttl
        schema:
          type: string
      - description: The version that the key must have.
        in: header
        name: If-Match
        schema:
          type: string
      - description: The key must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/collection'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/changedElements'
          description: The change is made.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    put:
      description: Makes the key hold these elements and nothing else.
      operationId: replaceOddElements
      parameters:
      - description: 'How long the key lives: seconds, or a duration such as 1h30m.'
        in: query
        name: ttl
        schema:
          type: string
      - description: The version that the key must have.
        in: header
        name: If-Match
        schema:
          type: string
      - description: The key must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/collection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/changedElements'
          description: The change is made.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/elements/{key}:
    delete:
      description: Takes elements out, by name or by place. A key without elements
        is gone.
      operationId: deleteElements
      parameters:
      - description: These fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: 'Of a list or a sorted set: from this element on, from 0; a negative
          number counts from the end.'
        in: query
        name: start
        schema:
          type: integer
      - description: 'How many from there; missing: one.'
        in: query
        name: count
        schema:
          type: integer
      - description: Returns them.
        in: query
        name: return
        schema:
          type: boolean
      - description: The version that the key must have.
        in: header
        name: If-Match
        schema:
          type: string
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/changedElements'
          description: The change is made.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns what a hash, a list, a set or a sorted set has, up to 1,000
        elements and about 1 MiB at a time.
      operationId: getElements
      parameters:
      - description: Only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: 'Of a list or a sorted set: begins with this element, from 0;
          a negative number counts from the end.'
        in: query
        name: start
        schema:
          type: integer
      - description: 'The most elements to send; 0: a page.'
        in: query
        name: limit
        schema:
          type: integer
      - description: Goes on where the page of an answer says.
        in: query
        name: page
        schema:
          type: string
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/collection'
          description: The elements.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The key, percent-encoded where it must be; slashes may stay.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: Adds these elements, or with name and either add or score adds
        to one of them.
      operationId: addElements
      parameters:
      - description: 'Of a list: puts them before this element, from 0; a negative
          number counts from the end.'
        in: query
        name: before
        schema:
          type: integer
      - description: 'Of a list: puts them in the place of those from this one on.'
        in: query
        name: at
        schema:
          type: integer
      - description: The field or member to add to; there is no body then.
        in: query
        name: name
        schema:
          type: string
      - description: What to add to an integer in a hash.
        in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: What to add to the score of a member of a sorted set.
        in: query
        name: score
        schema:
          type: number
      - description: 'How long the key lives: seconds, or a duration such as 1h30m.'
        in: query
        name: ttl
        schema:
          type: string
      - description: The version that the key must have.
        in: header
        name: If-Match
        schema:
          type: string
      - description: The key must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/collection'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/changedElements'
          description: The change is made.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    put:
      description: Makes the key hold these elements and nothing else.
      operationId: replaceElements
      parameters:
      - description: 'How long the key lives: seconds, or a duration such as 1h30m.'
        in: query
        name: ttl
        schema:
          type: string
      - description: The version that the key must have.
        in: header
        name: If-Match
        schema:
          type: string
      - description: The key must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/collection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/changedElements'
          description: The change is made.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/functions:
    get:
      description: Returns the function libraries.
      operationId: listFunctions
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  libraries:
                    items:
                      properties:
                        code:
                          type: string
                        codeBase64:
                          type: string
                        library:
                          type: string
                      type: object
                    type: array
                type: object
          description: The libraries.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/keys:
    get:
      description: Streams keys, one JSON object a line.
      operationId: listKeys
      parameters:
      - description: The database.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Only keys that begin with this.
        in: query
        name: prefix
        schema:
          type: string
      - description: With their values.
        in: query
        name: values
        schema:
          type: boolean
      - description: 'The most keys to send; 0: all.'
        in: query
        name: limit
        schema:
          type: integer
      - description: Goes on where the page of a last line says.
        in: query
        name: page
        schema:
          type: string
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                properties:
                  continued:
                    description: These are more elements of the key of the line before.
                    type: boolean
                  elements:
                    description: In place of a value, if it is no string.
                    items:
                      $ref: '#/components/schemas/element'
                    type: array
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  expires:
                    format: date-time
                    type: string
                  key:
                    type: string
                  keyBase64:
                    description: The key, if it is not valid UTF-8.
                    type: string
                  page:
                    description: Alone in the last line, if there is more.
                    type: string
                  stream:
                    $ref: '#/components/schemas/stream'
                  type:
                    description: 'What the key holds; missing: a string.'
                    enum:
                    - hash
                    - list
                    - set
                    - sorted_set
                    - stream
                  value:
                    type: string
                  valueBase64:
                    description: The value, if it is not valid UTF-8.
                    type: string
                  version:
                    type: integer
                type: object
          description: The keys.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/keys/:
    delete:
      description: Removes the key.
      operationId: deleteOddKey
      parameters:
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DeleteResponse'
          description: It is not there any more.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns the value.
      operationId: getOddKey
      parameters:
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Versions that the caller has, or * for any.
        in: header
        name: If-None-Match
        schema:
          type: string
      responses:
        "200":
          content:
            application/octet-stream: {}
          description: The value.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
            Ringkv-Expires:
              description: 'When the key ceases to exist; missing: never.'
              schema:
                format: date-time
                type: string
        "304":
          description: The caller has this version.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: A key that is empty, . or .., which a path cannot have.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: Adds to a decimal integer, or with ttl says how long a key of any
        type lives.
      operationId: addToOddKey
      parameters:
      - in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: 'How long the key lives from now on: seconds, a duration such
          as 1h30m, or never, for ever. What it holds stays.'
        in: query
        name: ttl
        schema:
          type: string
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  value:
                    format: int64
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The sum.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        "204":
          description: The key lives so long.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    put:
      description: Sets the value to the body.
      operationId: putOddKey
      parameters:
      - description: 'How long the key lives: seconds, a duration such as 1h30m, or
          keep.'
        examples:
          minute:
            value: 60s
        in: query
        name: ttl
        schema:
          type: string
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: The key must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/octet-stream: {}
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key has a new value.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        "201":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key is new.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/keys/{key}:
    delete:
      description: Removes the key.
      operationId: deleteKey
      parameters:
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DeleteResponse'
          description: It is not there any more.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns the value.
      operationId: getKey
      parameters:
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Versions that the caller has, or * for any.
        in: header
        name: If-None-Match
        schema:
          type: string
      responses:
        "200":
          content:
            application/octet-stream: {}
          description: The value.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
            Ringkv-Expires:
              description: 'When the key ceases to exist; missing: never.'
              schema:
                format: date-time
                type: string
        "304":
          description: The caller has this version.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The key, percent-encoded where it must be; slashes may stay.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: Adds to a decimal integer, or with ttl says how long a key of any
        type lives.
      operationId: addToKey
      parameters:
      - in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: 'How long the key lives from now on: seconds, a duration such
          as 1h30m, or never, for ever. What it holds stays.'
        in: query
        name: ttl
        schema:
          type: string
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  value:
                    format: int64
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The sum.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        "204":
          description: The key lives so long.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    put:
      description: Sets the value to the body.
      operationId: putKey
      parameters:
      - description: 'How long the key lives: seconds, a duration such as 1h30m, or
          keep.'
        examples:
          minute:
            value: 60s
        in: query
        name: ttl
        schema:
          type: string
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: The key must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: 'Executes the write once, however often it is sent: the answer
          is remembered.'
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/octet-stream: {}
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key has a new value.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        "201":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key is new.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/past/{time}/elements/:
    get:
      description: Returns the elements that the key had at an earlier moment, a page
        at a time.
      operationId: getOddPastElements
      parameters:
      - description: Only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: 'Of a list or a sorted set: begins with this element, from 0;
          a negative number counts from the end.'
        in: query
        name: start
        schema:
          type: integer
      - description: 'The most elements to send; 0: a page.'
        in: query
        name: limit
        schema:
          type: integer
      - description: Goes on where the page of an answer says.
        in: query
        name: page
        schema:
          type: string
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/collection'
          description: The elements.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The moment, as the backups of the cluster have it.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: A key that is empty, . or .., which a path cannot have.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/past/{time}/elements/{key}:
    get:
      description: Returns the elements that the key had at an earlier moment, a page
        at a time.
      operationId: getPastElements
      parameters:
      - description: Only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: 'Of a list or a sorted set: begins with this element, from 0;
          a negative number counts from the end.'
        in: query
        name: start
        schema:
          type: integer
      - description: 'The most elements to send; 0: a page.'
        in: query
        name: limit
        schema:
          type: integer
      - description: Goes on where the page of an answer says.
        in: query
        name: page
        schema:
          type: string
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/collection'
          description: The elements.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The moment, as the backups of the cluster have it.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: The key, percent-encoded where it must be; slashes may stay.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/past/{time}/functions:
    get:
      description: Returns the function libraries of an earlier moment.
      operationId: listPastFunctions
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  libraries:
                    items:
                      properties:
                        code:
                          type: string
                        codeBase64:
                          type: string
                        library:
                          type: string
                      type: object
                    type: array
                type: object
          description: The libraries.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The moment, as the backups of the cluster have it.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
  /v1/past/{time}/keys:
    get:
      description: Streams the keys of an earlier moment, one JSON object a line.
      operationId: listPastKeys
      parameters:
      - description: The database.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Only keys that begin with this.
        in: query
        name: prefix
        schema:
          type: string
      - description: With their values.
        in: query
        name: values
        schema:
          type: boolean
      - description: 'The most keys to send; 0: all.'
        in: query
        name: limit
        schema:
          type: integer
      - description: Goes on where the page of a last line says.
        in: query
        name: page
        schema:
          type: string
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                properties:
                  continued:
                    description: These are more elements of the key of the line before.
                    type: boolean
                  elements:
                    description: In place of a value, if it is no string.
                    items:
                      $ref: '#/components/schemas/element'
                    type: array
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  expires:
                    format: date-time
                    type: string
                  key:
                    type: string
                  keyBase64:
                    description: The key, if it is not valid UTF-8.
                    type: string
                  page:
                    description: Alone in the last line, if there is more.
                    type: string
                  stream:
                    $ref: '#/components/schemas/stream'
                  type:
                    description: 'What the key holds; missing: a string.'
                    enum:
                    - hash
                    - list
                    - set
                    - sorted_set
                    - stream
                  value:
                    type: string
                  valueBase64:
                    description: The value, if it is not valid UTF-8.
                    type: string
                  version:
                    type: integer
                type: object
          description: The keys.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The moment, as the backups of the cluster have it.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
  /v1/past/{time}/keys/:
    get:
      description: Returns the value that the key had at an earlier moment.
      operationId: getOddPastKey
      parameters:
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Versions that the caller has, or * for any.
        in: header
        name: If-None-Match
        schema:
          type: string
      responses:
        "200":
          content:
            application/octet-stream: {}
          description: The value.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
            Ringkv-Expires:
              description: 'When the key ceases to exist; missing: never.'
              schema:
                format: date-time
                type: string
        "304":
          description: The caller has this version.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The moment, as the backups of the cluster have it.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: A key that is empty, . or .., which a path cannot have.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/past/{time}/keys/{key}:
    get:
      description: Returns the value that the key had at an earlier moment.
      operationId: getPastKey
      parameters:
      - description: Lets any replica answer, possibly from an earlier state.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Versions, one of which the key must have, or * for any.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Versions that the caller has, or * for any.
        in: header
        name: If-None-Match
        schema:
          type: string
      responses:
        "200":
          content:
            application/octet-stream: {}
          description: The value.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
            Ringkv-Expires:
              description: 'When the key ceases to exist; missing: never.'
              schema:
                format: date-time
                type: string
        "304":
          description: The caller has this version.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The moment, as the backups of the cluster have it.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: The key, percent-encoded where it must be; slashes may stay.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/restore:
    post:
      description: Writes up to 1000 different keys, in any order and not atomically.
        After an error some of them may be written.
      operationId: restoreKeys
      parameters:
      - description: Makes a repeated request add no element twice.
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                keys:
                  items:
                    $ref: '#/components/schemas/restoredKey'
                  type: array
              type: object
        required: true
      responses:
        "204":
          description: All keys are written.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/size:
    get:
      description: Returns the number of keys in a database.
      operationId: size
      parameters:
      - description: The database.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.SizeResponse'
          description: The number.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/users:
    get:
      description: Returns who may use the cluster, without passwords. It needs the
        right to ACL LIST.
      operationId: listUsers
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  mode:
                    description: Whether clients need a login.
                    enum:
                    - Open
                    - Optional
                    - Required
                  revision:
                    description: How often they have been changed.
                    type: integer
                  users:
                    items:
                      properties:
                        enabled:
                          type: boolean
                        name:
                          type: string
                        owner:
                          description: Who declares the user, such as a KVUser. Change
                            it there.
                          type: string
                        passwords:
                          description: How many there are.
                          type: integer
                        rules:
                          description: As ACL LIST shows them.
                          type: string
                      type: object
                    type: array
                type: object
          description: The users.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/users/{name}:
    delete:
      description: Deletes a user, and ends his connections. It needs the right to
        ACL DELUSER.
      operationId: deleteUser
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  deleted:
                    description: Whether there was one.
                    type: boolean
                type: object
          description: There is no such user any more.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - in: path
      name: name
      required: true
      schema:
        type: string
    post:
      description: |
        Adds a user, or changes one. The answer comes when all nodes go by it. It needs the right to ACL SETUSER. The first
        password of the user default closes an open cluster: from then on everybody has to log in.
      operationId: changeUser
      parameters:
      - description: The user must not be there.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      requestBody:
        content:
          application/json:
            schema:
              properties:
                newPassword:
                  description: Adds a random password, beside those that there are.
                  type: boolean
                rules:
                  description: Those of ACL SETUSER, added to the ones that there
                    are. A new user is on, and may do nothing without them.
                  example:
                  - ~cart:*
                  - +@read
                  items:
                    type: string
                  type: array
              type: object
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  name:
                    type: string
                  password:
                    description: The new one, if it was asked for. It is never shown
                      again.
                    type: string
                type: object
          description: The user is changed.
        "201":
          content:
            application/json:
              schema:
                properties:
                  name:
                    type: string
                  password:
                    description: The new one, if it was asked for. It is never shown
                      again.
                    type: string
                type: object
          description: The user is new.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/watch:
    get:
      description: Streams changes, one JSON object a line; a line with nothing but
        resume is a heartbeat.
      operationId: watchKeys
      parameters:
      - description: The database.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Only this key.
        in: query
        name: key
        schema:
          type: string
      - description: 'All keys that begin with this; empty: all keys.'
        in: query
        name: prefix
        schema:
          type: string
      - description: Begins after the change that gave the key this version.
        in: query
        name: after
        schema:
          type: integer
      - description: Goes on after the line that had this.
        in: query
        name: resume
        schema:
          type: string
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                properties:
                  elements:
                    description: In place of a value, if it is no string.
                    items:
                      $ref: '#/components/schemas/element'
                    type: array
                  etag:
                    description: The version as If-Match takes it.
                    type: string
                  expires:
                    format: date-time
                    type: string
                  key:
                    type: string
                  keyBase64:
                    description: The key, if it is not valid UTF-8.
                    type: string
                  kind:
                    enum:
                    - put
                    - delete
                    - expire
                    - clear
                  partition:
                    type: integer
                  resume:
                    type: string
                  revision:
                    type: integer
                  type:
                    description: 'What the key holds; missing: a string.'
                    enum:
                    - hash
                    - list
                    - set
                    - sorted_set
                    - stream
                  value:
                    type: string
                  valueBase64:
                    description: The value, if it is not valid UTF-8.
                    type: string
                  valueOmitted:
                    description: The value was too long to be kept, or there are many
                      elements, or they have changed again. Get it.
                    type: boolean
                  version:
                    type: integer
                type: object
          description: The changes.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
security:
- {}
- password: []
- token: []
tags:
- description: Plain HTTP.
  name: plain
- description: Connect, JSON over HTTP; the same paths serve gRPC.
  name: kv.v1.KV
