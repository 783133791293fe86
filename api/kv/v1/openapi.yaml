# Generated from kv/v1/*.proto. DO NOT EDIT.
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
                description: If a condition is not met, the key's current version,
                  or 0 if the key does not exist.
                type: integer
              etag:
                description: The current version as an ETag, for use in If-Match.
                type: string
              executed:
                description: Set if a write with this idempotency key has been executed,
                  but its result is no longer stored.
                type: boolean
              message:
                type: string
              reason:
                type: string
            type: object
      description: |
        - 400: The request is invalid. The message gives details.
        - 401: Credentials are missing or wrong.
        - 403: The user lacks permission.
        - 404: The key does not exist.
        - 409: The write may or may not have been executed. Without an idempotency key, check its effect before retrying.
        - 412: A condition is not met, or the key has the wrong type.
        - 422: The result overflows 64 bits, or the idempotency key was already used for a different write.
        - 503: The request was not executed and is safe to retry.
        - 507: The memory limit is reached or a volume is full.
  schemas:
    backupProgress:
      description: The progress of a running backup or verification.
      properties:
        done:
          description: The bytes of keys and values processed so far.
          type: integer
        name:
          type: string
        started:
          type: integer
        total:
          description: The total number of bytes, or 0 if not yet known.
          type: integer
        verifying:
          description: Whether this is a verification.
          type: boolean
      type: object
    changedElements:
      properties:
        added:
          description: The number of elements that did not exist before.
          type: integer
        deleted:
          description: The number of elements deleted.
          type: integer
        element:
          $ref: '#/components/schemas/element'
        elements:
          items:
            $ref: '#/components/schemas/element'
          type: array
        etag:
          description: The version as an ETag, for use in If-Match.
          type: string
        length:
          description: The number of elements after the change.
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
          description: The version as an ETag, for use in If-Match.
          type: string
        expires:
          format: date-time
          type: string
        key:
          type: string
        keyBase64:
          description: The key in base64, if it is not valid UTF-8.
          type: string
        length:
          description: The total number of elements in the collection.
          type: integer
        page:
          description: The token for the next page. Absent on the last page.
          type: string
        type:
          description: This API can read and delete streams, but not write them.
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
      description: A Connect protocol error.
      properties:
        code:
          description: The error code, such as not_found.
          type: string
        details:
          items:
            properties:
              debug:
                description: The detail as JSON.
              type:
                description: The fully qualified name of the detail's message type.
                type: string
              value:
                description: The detail as base64-encoded binary protobuf.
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
              active:
                description: When the consumer last read or claimed an entry.
                format: date-time
                type: string
              name:
                type: string
              nameBase64:
                type: string
              neverActive:
                type: boolean
              seen:
                format: date-time
                type: string
            type: object
          type: array
        entriesRead:
          description: Absent if unknown.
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
              released:
                description: Whether XNACK has released the entry, which then has
                  no consumer.
                type: boolean
            type: object
          type: array
      type: object
    element:
      properties:
        expires:
          description: When the hash field expires. Absent if it has no TTL.
          format: date-time
          type: string
        fields:
          description: The fields of a stream entry, each with a name and a value.
          items:
            $ref: '#/components/schemas/element'
          type: array
        name:
          description: The hash field, the set or sorted set member, or the stream
            entry ID.
          type: string
        nameBase64:
          description: The name in base64, if it is not valid UTF-8.
          type: string
        score:
          description: 'The score of a sorted set member: a number, inf or -inf.'
          type:
          - number
          - string
        value:
          description: The value of a hash field or list element.
          type: string
        valueBase64:
          description: The value in base64, if it is not valid UTF-8.
          type: string
      type: object
    kv.v1.AggregateRequest:
      properties:
        aggregation:
          $ref: '#/components/schemas/kv.v1.Aggregation'
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        index:
          type: string
      type: object
    kv.v1.AggregateResponse:
      properties:
        rows:
          description: Each row is the text of a JSON object. Numbers that JSON lacks
            are the strings "inf", "-inf" and "nan".
          items:
            type: string
          type: array
      type: object
    kv.v1.Aggregation:
      description: Aggregation is a query, and a pipeline that starts with one row
        for each match.
      properties:
        parameters:
          additionalProperties: {}
          description: As in Search. Expressions can use them too.
          type: object
        query:
          description: As in Search.
          type: string
        steps:
          items:
            $ref: '#/components/schemas/kv.v1.Step'
          type: array
        verbatim:
          description: Turns off stemming.
          type: boolean
      type: object
    kv.v1.BatchRequest:
      properties:
        atomic:
          description: |-
            Execute all operations atomically, or none. If a condition is not met or an incremented value is not an
            integer, the call fails and changes nothing.
          type: boolean
        database:
          description: The database, from 0 to 15, for operations whose own database
            field is unset or 0.
          type: integer
        idempotencyKey:
          description: |-
            If set, a retry with the same idempotency key executes only the operations that have not been executed
            yet. Partitions that the batch only reads are read again.
          type: string
        operations:
          description: Up to 10,000 operations. Operations on the same key are executed
            in order.
          items:
            $ref: '#/components/schemas/kv.v1.Operation'
          type: array
      type: object
    kv.v1.BatchResponse:
      properties:
        atomic:
          description: |-
            Whether the batch was executed atomically, either on request or because all its keys are in one
            partition. Otherwise, the operations were executed independently.
          type: boolean
        results:
          description: One result per operation, in request order.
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
          description: A random ID assigned when the cluster was created.
          type: string
        databases:
          description: |-
            The number of databases. 0 or 1 means that some nodes do not support multiple databases yet; those nodes
            apply every request to database 0.
          type: integer
        epoch:
          description: The version of the ring's membership.
          format: uint64
          type:
          - string
          - integer
        keyGroups:
          description: The key group rules of database 0. The start of a key that
            a rule matches acts as its hash tag.
          items:
            type: string
          type: array
        mapRevision:
          description: The version of the cluster map. Every new epoch also has a
            new map revision.
          format: uint64
          type:
          - string
          - integer
        members:
          items:
            $ref: '#/components/schemas/kv.v1.Member'
          type: array
        nodeId:
          description: The node that served this request.
          type: string
        partitions:
          description: The partitions, indexed by partition number. first_slot and
            last_slot give the range of each.
          items:
            $ref: '#/components/schemas/kv.v1.Partition'
          type: array
        replicationFactor:
          type: integer
        virtualNodes:
          type: integer
        wholeDatabases:
          description: |-
            Whether database 0 is a single-partition database, like all others. If false, it is spread across all
            partitions.
          type: boolean
      type: object
    kv.v1.Consistency:
      description: |-
        Consistency selects which replicas may serve a read.
        - CONSISTENCY_UNSPECIFIED: Use the cluster's setting, which is linearizable by default.
        - CONSISTENCY_ANY_REPLICA: Any replica may serve the read, so the result may be stale.
      enum:
      - CONSISTENCY_UNSPECIFIED
      - CONSISTENCY_ANY_REPLICA
      type: string
    kv.v1.CreateIndexRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        definition:
          $ref: '#/components/schemas/kv.v1.IndexDefinition'
        index:
          type: string
      type: object
    kv.v1.CreateIndexResponse:
      properties:
        created:
          description: False if the index already existed.
          type: boolean
      type: object
    kv.v1.DeleteDocumentRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        ifVersion:
          description: Delete only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        key:
          contentEncoding: base64
          type: string
        path:
          type: string
      type: object
    kv.v1.DeleteDocumentResponse:
      properties:
        deleted:
          description: The number of values deleted.
          type: integer
        version:
          description: The new version of the key, or 0 if it no longer exists.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.DeleteElementsRequest:
      properties:
        count:
          description: The number of elements to delete from start, up to 10,000.
            0 deletes one.
          type: integer
        database:
          description: The database number, from 0 to 15.
          type: integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        ifVersion:
          description: Delete only if the key has this version.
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
          description: |-
            Return the deleted elements. The call then deletes only as many as fit in 1 MiB, or in 64 KiB if it has
            an idempotency key.
          type: boolean
        start:
          description: |-
            For lists and sorted sets, the zero-based index of the first element to delete. A negative index counts
            from the end.
          format: int64
          type:
          - string
          - integer
      type: object
    kv.v1.DeleteElementsResponse:
      properties:
        deleted:
          description: The number of elements deleted.
          format: uint64
          type:
          - string
          - integer
        elements:
          description: The deleted elements, if requested.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        length:
          description: The number of remaining elements. If it is 0, the key no longer
            exists.
          format: uint64
          type:
          - string
          - integer
        type:
          $ref: '#/components/schemas/kv.v1.Type'
          description: The type of the collection, even if the call deleted the key.
        version:
          description: The new version of the key.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.DeleteRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        ifVersion:
          description: Delete only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        key:
          contentEncoding: base64
          type: string
        returnPrevious:
          description: Return the previous value.
          type: boolean
      type: object
    kv.v1.DeleteResponse:
      properties:
        deleted:
          description: Whether the key existed.
          type: boolean
        previous:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: The previous value, if it was requested and the key existed.
      type: object
    kv.v1.DropIndexRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        deleteKeys:
          description: First delete the keys in the index, though not atomically.
            If that fails, the index remains.
          type: boolean
        index:
          type: string
      type: object
    kv.v1.DropIndexResponse:
      properties:
        dropped:
          description: Whether the index existed.
          type: boolean
      type: object
    kv.v1.DumpRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        limit:
          description: The maximum number of keys to return. 0 means no limit.
          format: uint64
          type:
          - string
          - integer
        pageToken:
          contentEncoding: base64
          description: Resume an earlier Scan or Dump with the same prefix.
          type: string
        prefix:
          contentEncoding: base64
          description: Return only keys with this prefix.
          type: string
        withElements:
          description: |-
            Include collections and their elements. Without this, Dump fails at the first collection, because a
            client that supports only strings would mistake it for an empty string.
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
          description: The token for resuming after these items. Empty when the dump
            is complete.
          type: string
      type: object
    kv.v1.Element:
      description: Element is one element of a hash, list, set, sorted set or stream.
      properties:
        expireTime:
          description: When the hash field expires. Unset if it has no TTL.
          format: date-time
          type: string
        fields:
          description: The fields of a stream entry, each with a name and a value.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        name:
          contentEncoding: base64
          description: The hash field, the set or sorted set member, or the stream
            entry ID. Empty for lists.
          type: string
        score:
          description: The score of a sorted set member.
          type: number
        value:
          contentEncoding: base64
          description: The value of a hash field or list element.
          type: string
      type: object
    kv.v1.ErrorDetail:
      description: ErrorDetail is attached to every error of this API.
      properties:
        currentVersion:
          description: If a condition is not met, the key's current version, or 0
            if the key does not exist.
          format: uint64
          type:
          - string
          - integer
        executed:
          description: |-
            For OUTCOME_UNKNOWN, set if a write with this idempotency key has been executed, but its result is no
            longer stored. Further retries cannot return it.
          type: boolean
        oldestRevision:
          description: For COMPACTED, the oldest revision that the partition still
            retains.
          format: uint64
          type:
          - string
          - integer
        operation:
          description: The zero-based index of the operation that failed in an atomic
            Batch.
          type: integer
        partition:
          description: For COMPACTED, the partition that no longer has the requested
            revision.
          type: integer
        reason:
          $ref: '#/components/schemas/kv.v1.Reason'
      type: object
    kv.v1.Event:
      description: Event is one change.
      properties:
        item:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: The key and, for KIND_PUT, its value.
        kind:
          $ref: '#/components/schemas/kv.v1.Event.Kind'
        partition:
          type: integer
        revision:
          description: The partition's revision after the change. For KIND_PUT, this
            is the key's new version.
          format: uint64
          type:
          - string
          - integer
        valueOmitted:
          description: |-
            The event does not include the value; read the key to get it. This happens if the value is too large to
            retain for watches, or if a collection has many elements or has changed again since.
          type: boolean
      type: object
    kv.v1.GetDocumentRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        key:
          contentEncoding: base64
          type: string
        path:
          type: string
      type: object
    kv.v1.GetDocumentResponse:
      properties:
        expireTime:
          description: When the key expires. Unset if it has no TTL.
          format: date-time
          type: string
        json:
          type: string
        version:
          description: The version of the key.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.GetElementsRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        key:
          contentEncoding: base64
          type: string
        limit:
          description: The maximum number of elements to return. 0 returns a full
            page.
          type: integer
        names:
          description: Return only the elements with these names (up to 10,000). Names
            that do not exist are skipped.
          items:
            contentEncoding: base64
            type: string
          type: array
        pageToken:
          contentEncoding: base64
          description: The page_token of the previous response to the same request.
          type: string
        start:
          description: |-
            For lists and sorted sets, the zero-based index of the first element. A negative index counts from the
            end.
          format: int64
          type:
          - string
          - integer
      type: object
    kv.v1.GetElementsResponse:
      properties:
        elements:
          description: |-
            Up to 1,000 elements and about 1 MiB. If the key changes between pages, fields and members that exist
            throughout are returned once, but indexes in lists and sorted sets may shift.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        expireTime:
          description: When the key expires. Unset if it has no TTL.
          format: date-time
          type: string
        length:
          description: The total number of elements in the collection.
          format: uint64
          type:
          - string
          - integer
        pageToken:
          contentEncoding: base64
          description: The token for the next page. Empty on the last page.
          type: string
        type:
          $ref: '#/components/schemas/kv.v1.Type'
        version:
          description: The version of the key. If all pages have the same version,
            the key did not change between them.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.GetIndexRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        index:
          type: string
      type: object
    kv.v1.GetIndexResponse:
      properties:
        bytes:
          description: The memory of the index, for one replica of each partition.
          format: uint64
          type:
          - string
          - integer
        definition:
          $ref: '#/components/schemas/kv.v1.IndexDefinition'
          description: It omits the options that only FT.CREATE has.
        failure:
          description: A message that names one of those keys and the cause.
          type: string
        failures:
          description: The number of keys that are left out, because a value does
            not fit its field.
          format: uint64
          type:
          - string
          - integer
        index:
          description: The name of the index, even if the request has an alias.
          type: string
        keys:
          description: The number of keys in the index.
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
          description: The database number, from 0 to 15.
          type: integer
        key:
          contentEncoding: base64
          type: string
      type: object
    kv.v1.GetResponse:
      properties:
        item:
          $ref: '#/components/schemas/kv.v1.KeyValue'
          description: In the results of a Batch, unset if the key does not exist.
      type: object
    kv.v1.Hit:
      description: Hit is a key that matches a query.
      properties:
        distances:
          additionalProperties:
            type: number
          description: The distances that the vector clauses of the query yield, by
            name.
          type: object
        json:
          description: |-
            JSON text: the document, or an object with the fields of the hash or the requested fields. Empty with
            keys_only. In a hash, numeric fields are numbers, vectors are arrays, and other bytes that are not UTF-8
            are objects such as {"base64":"/w=="}.
          type: string
        key:
          contentEncoding: base64
          type: string
        score:
          description: Set with with_scores.
          type: number
      type: object
    kv.v1.IncrementElementRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        delta:
          description: |-
            The amount to add to a decimal integer in a hash.
            Part of the oneof by: at most one of its fields is set.
          format: int64
          type:
          - string
          - integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        key:
          contentEncoding: base64
          type: string
        name:
          contentEncoding: base64
          description: The hash field or sorted set member.
          type: string
        score:
          description: |-
            The amount to add to the score of a sorted set member.
            Part of the oneof by: at most one of its fields is set.
          type: number
      type: object
    kv.v1.IncrementElementResponse:
      properties:
        element:
          $ref: '#/components/schemas/kv.v1.Element'
          description: The element after the increment.
        version:
          description: The new version of the key.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.IncrementRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        delta:
          description: The amount to add, which may be negative. Defaults to 1.
          format: int64
          type:
          - string
          - integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        key:
          contentEncoding: base64
          type: string
      type: object
    kv.v1.IncrementResponse:
      properties:
        value:
          description: The value after the increment.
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
    kv.v1.IndexDefinition:
      description: IndexDefinition selects the keys of an index, and the parts of
        their values that it holds.
      properties:
        fields:
          items:
            $ref: '#/components/schemas/kv.v1.IndexField'
          type: array
        noStopWords:
          description: Leave out no words.
          type: boolean
        prefixes:
          description: The prefixes of the keys. By default, the index covers all
            keys of its type.
          items:
            type: string
          type: array
        stopWords:
          description: The words that text fields leave out. By default, these are
            common English words.
          items:
            type: string
          type: array
        type:
          description: 'The type of the keys: json, which is the default, or hash.'
          type: string
      type: object
    kv.v1.IndexField:
      description: IndexField is an indexed part of a value.
      properties:
        caseSensitive:
          description: For a tag, distinguishes upper and lower case.
          type: boolean
        dimensions:
          description: For a vector, the number of its elements.
          type: integer
        elementType:
          description: 'For a vector: float32, which is the default, float64, float16
            or bfloat16.'
          type: string
        indexEmpty:
          description: For a tag or a text, allows a search for the empty string.
          type: boolean
        indexMissing:
          description: Allows the query ismissing(@name).
          type: boolean
        metric:
          description: 'For a vector: cosine, which is the default, l2 or ip.'
          type: string
        name:
          description: What queries call the field.
          type: string
        noIndex:
          description: No query matches the field.
          type: boolean
        noStem:
          description: For a text, turns off stemming.
          type: boolean
        path:
          description: A JSON path, which defaults to $.name, or the name of a hash
            field, which defaults to name.
          type: string
        separator:
          description: For a tag, the character that divides a value. By default,
            it is a comma in hashes, and none in JSON.
          type: string
        sortable:
          description: Makes sorting by a tag or a text faster.
          type: boolean
        type:
          description: One of tag, numeric, text, geo and vector.
          type: string
        weight:
          description: For a text, multiplies the occurrences of its words in scores.
            Defaults to 1.
          type: number
      type: object
    kv.v1.KeyValue:
      description: KeyValue is a key with its value and metadata.
      properties:
        continued:
          description: Set by Dump if this item contains further elements of the previous
            item's key.
          type: boolean
        elements:
          description: The elements of a collection. Set only by Dump and Watch.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        expireTime:
          description: When the key expires. Unset if it has no TTL.
          format: date-time
          type: string
        key:
          contentEncoding: base64
          type: string
        type:
          $ref: '#/components/schemas/kv.v1.Type'
        value:
          contentEncoding: base64
          description: The value of a string, or the text of a JSON document. Other
            types use elements.
          type: string
        version:
          description: 'The version of the value: the revision of the key''s partition
            when the key was written.'
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.ListIndexesRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
      type: object
    kv.v1.ListIndexesResponse:
      properties:
        indexes:
          description: The names, in ascending order.
          items:
            type: string
          type: array
      type: object
    kv.v1.Member:
      description: Member is a node of the cluster.
      properties:
        clusterAddress:
          description: The host:port for Redis Cluster clients.
          type: string
        httpAddress:
          description: The host:port of this API.
          type: string
        id:
          type: string
        name:
          description: 'The node''s name: its pod name, or a name such as n1 in a
            local cluster.'
          type: string
        respAddress:
          description: The host:port for Redis clients.
          type: string
        state:
          description: Active, Leaving or Lost.
          type: string
        zone:
          type: string
      type: object
    kv.v1.Operation:
      description: |-
        Operation is one operation of a Batch. It behaves like the corresponding call, but cannot have its own
        idempotency key.
      properties:
        delete:
          $ref: '#/components/schemas/kv.v1.DeleteRequest'
          description: 'Part of the oneof operation: at most one of its fields is
            set.'
        get:
          $ref: '#/components/schemas/kv.v1.GetRequest'
          description: 'Part of the oneof operation: at most one of its fields is
            set.'
        increment:
          $ref: '#/components/schemas/kv.v1.IncrementRequest'
          description: 'Part of the oneof operation: at most one of its fields is
            set.'
        put:
          $ref: '#/components/schemas/kv.v1.PutRequest'
          description: 'Part of the oneof operation: at most one of its fields is
            set.'
      type: object
    kv.v1.OperationError:
      description: OperationError describes why one operation of a Batch failed.
      properties:
        code:
          description: The error code of the corresponding call, such as failed_precondition.
          type: string
        detail:
          $ref: '#/components/schemas/kv.v1.ErrorDetail'
        message:
          type: string
      type: object
    kv.v1.OperationResult:
      description: OperationResult is the result of one operation of a Batch.
      properties:
        delete:
          $ref: '#/components/schemas/kv.v1.DeleteResponse'
          description: 'Part of the oneof result: at most one of its fields is set.'
        error:
          $ref: '#/components/schemas/kv.v1.OperationError'
          description: |-
            This operation failed. Others in the batch may have succeeded.
            Part of the oneof result: at most one of its fields is set.
        get:
          $ref: '#/components/schemas/kv.v1.GetResponse'
          description: 'Part of the oneof result: at most one of its fields is set.'
        increment:
          $ref: '#/components/schemas/kv.v1.IncrementResponse'
          description: 'Part of the oneof result: at most one of its fields is set.'
        put:
          $ref: '#/components/schemas/kv.v1.PutResponse'
          description: 'Part of the oneof result: at most one of its fields is set.'
      type: object
    kv.v1.Partition:
      description: Partition is a contiguous range of hash slots.
      properties:
        firstSlot:
          type: integer
        lastSlot:
          type: integer
        leader:
          description: The ID of the leader's node. Empty during an election.
          type: string
        preferred:
          description: The nodes that the ring assigns to this partition, in order
            of preference.
          items:
            type: string
          type: array
        voters:
          description: The nodes with voting replicas. Empty until the serving node
            has heard from a leader.
          items:
            type: string
          type: array
      type: object
    kv.v1.PutDocumentRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        ifAbsent:
          description: Write only if the key does not exist.
          type: boolean
        ifVersion:
          description: Write only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        json:
          type: string
        key:
          contentEncoding: base64
          type: string
        merge:
          description: 'Apply json as a merge patch (RFC 7396): objects are merged,
            and a null removes a member.'
          type: boolean
        path:
          type: string
        ttl:
          description: |-
            The key's new time to live, at least 1 ms. If unset, an existing key keeps its TTL and a new key does not
            expire.
          examples:
          - 60s
          - 0.250s
          type: string
      type: object
    kv.v1.PutDocumentResponse:
      properties:
        version:
          description: The new version of the key.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.PutElementsRequest:
      properties:
        at:
          description: |-
            Overwrite the elements starting at this index.
            Part of the oneof place: at most one of its fields is set.
          format: int64
          type:
          - string
          - integer
        before:
          description: |-
            Insert before this zero-based index. A negative index counts from the end.
            Part of the oneof place: at most one of its fields is set.
          format: int64
          type:
          - string
          - integer
        database:
          description: The database number, from 0 to 15.
          type: integer
        elements:
          description: From 1 to 10,000 elements. A named element replaces an existing
            one with the same name.
          items:
            $ref: '#/components/schemas/kv.v1.Element'
          type: array
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        ifAbsent:
          description: Write only if the key does not exist.
          type: boolean
        ifVersion:
          description: Write only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        key:
          contentEncoding: base64
          type: string
        replace:
          description: Discard the key's current value first, whatever its type.
          type: boolean
        ttl:
          description: |-
            The key's new time to live, at least 1 ms. If unset, an existing key keeps its TTL and a new key does not
            expire.
          examples:
          - 60s
          - 0.250s
          type: string
        type:
          $ref: '#/components/schemas/kv.v1.Type'
          description: The type of the collection, which is created if it does not
            exist. Must not be TYPE_STRING.
      type: object
    kv.v1.PutElementsResponse:
      properties:
        added:
          description: The number of elements that did not exist before.
          format: uint64
          type:
          - string
          - integer
        length:
          description: The number of elements after the write.
          format: uint64
          type:
          - string
          - integer
        version:
          description: The new version of the key.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.PutRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
        idempotencyKey:
          description: If set, retries with the same idempotency key do not execute
            the write again.
          type: string
        ifAbsent:
          description: Write only if the key does not exist.
          type: boolean
        ifVersion:
          description: Write only if the key has this version.
          format: uint64
          type:
          - string
          - integer
        keepTtl:
          description: Keep the key's current TTL.
          type: boolean
        key:
          contentEncoding: base64
          type: string
        returnPrevious:
          description: Return the previous value.
          type: boolean
        ttl:
          description: The key's time to live, at least 1 ms. If unset, the key does
            not expire.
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
          description: The previous value, if it was requested and the key existed.
        version:
          description: The version of the new value.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.Reason:
      description: |-
        Reason identifies the cause of an error more precisely than its code.
        - REASON_INVALID: InvalidArgument: the request is invalid. The message gives details.
        - REASON_KEY_NOT_FOUND: NotFound: the key does not exist.
        - REASON_CONDITION_NOT_MET: FailedPrecondition: an if_version or if_absent condition is not met.
        - REASON_NOT_AN_INTEGER: FailedPrecondition: the value to increment is not an integer.
        - REASON_OVERFLOW: OutOfRange: the result overflows 64 bits.
        - REASON_NOT_EXECUTED: Unavailable: the call was not executed and is safe to retry.
        - REASON_OUTCOME_UNKNOWN: Aborted: the write may have been executed, or may still be. A retry is safe only with an idempotency key.
        - REASON_OUT_OF_MEMORY: ResourceExhausted: the memory limit is reached. Reads and deletes still work.
        - REASON_DISK_FULL: ResourceExhausted: a volume is almost full. Reads and deletes still work.
        - REASON_COMPACTED: OutOfRange: the changes after the requested revision are no longer retained. Start a new watch, then read the keys again.
        - REASON_KEY_REUSED: InvalidArgument: the idempotency key was already used for a different write.
        - REASON_NOAUTH: Unauthenticated: the cluster requires authentication.
        - REASON_WRONGPASS: Unauthenticated: the user does not exist or is disabled, or the password is wrong.
        - REASON_NOPERM: PermissionDenied: the user lacks permission for this operation or this key.
        - REASON_WRONG_TYPE: FailedPrecondition: the call does not apply to the key's type.
        - REASON_PATH_NOT_FOUND: NotFound: the document has no value at the path or, for a write, no object to add the value to.
        - REASON_INDEX_NOT_FOUND: NotFound: the database has no index or alias of that name.
        - REASON_INDEX_EXISTS: FailedPrecondition: the name belongs to an index with another definition, or to an alias.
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
      - REASON_PATH_NOT_FOUND
      - REASON_INDEX_NOT_FOUND
      - REASON_INDEX_EXISTS
      type: string
    kv.v1.ScanRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        limit:
          description: The maximum number of keys to return. 0 means no limit.
          format: uint64
          type:
          - string
          - integer
        pageToken:
          contentEncoding: base64
          description: Resume an earlier Scan or Dump with the same prefix.
          type: string
        prefix:
          contentEncoding: base64
          description: Return only keys with this prefix.
          type: string
      type: object
    kv.v1.ScanResponse:
      properties:
        items:
          description: The keys, without values.
          items:
            $ref: '#/components/schemas/kv.v1.KeyValue'
          type: array
        pageToken:
          contentEncoding: base64
          description: The token for resuming after these items. Empty when the scan
            is complete.
          type: string
      type: object
    kv.v1.Search:
      description: Search is a query, with the order and the content of its results.
      properties:
        descending:
          description: Reverses sort_by.
          type: boolean
        fields:
          description: Return only these fields of the index, hash fields or JSON
            paths, instead of whole values.
          items:
            type: string
          type: array
        keysOnly:
          description: Return no values.
          type: boolean
        limit:
          description: The maximum number of matches to return. Defaults to 10. With
            0, the search only counts.
          type: integer
        offset:
          description: The number of matches to skip.
          type: integer
        parameters:
          additionalProperties: {}
          description: 'The value of each $name in the query: a string, a number,
            a boolean, or an array of numbers for a vector.'
          type: object
        query:
          description: A query in dialect 2 of FT.SEARCH, such as "@kind:{city} @price:[0
            $most]". By default, all keys match.
          type: string
        sortBy:
          description: A field or a distance. By default, the nearest or the best
            matches come first.
          type: string
        verbatim:
          description: Turns off stemming.
          type: boolean
        withScores:
          description: Return the BM25 score of each match.
          type: boolean
      type: object
    kv.v1.SearchRequest:
      properties:
        consistency:
          $ref: '#/components/schemas/kv.v1.Consistency'
        database:
          description: The database number, from 0 to 15.
          type: integer
        index:
          type: string
        search:
          $ref: '#/components/schemas/kv.v1.Search'
      type: object
    kv.v1.SearchResponse:
      properties:
        hits:
          items:
            $ref: '#/components/schemas/kv.v1.Hit'
          type: array
        total:
          description: The number of matches on all pages.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.SizeRequest:
      properties:
        database:
          description: The database number, from 0 to 15.
          type: integer
      type: object
    kv.v1.SizeResponse:
      properties:
        keys:
          description: The number of keys. Expired keys are counted until they are
            deleted, shortly after they expire.
          format: uint64
          type:
          - string
          - integer
      type: object
    kv.v1.Step:
      description: Step is one step of an aggregation. It can use the fields of the
        index and the results of earlier steps.
      properties:
        apply:
          $ref: '#/components/schemas/kv.v1.Step.Apply'
          description: 'Part of the oneof step: at most one of its fields is set.'
        filter:
          description: |-
            Keeps the rows for which an expression is true, such as "@price < 1000".
            Part of the oneof step: at most one of its fields is set.
          type: string
        group:
          $ref: '#/components/schemas/kv.v1.Step.Group'
          description: 'Part of the oneof step: at most one of its fields is set.'
        limit:
          $ref: '#/components/schemas/kv.v1.Step.Limit'
          description: 'Part of the oneof step: at most one of its fields is set.'
        load:
          $ref: '#/components/schemas/kv.v1.Step.Load'
          description: 'Part of the oneof step: at most one of its fields is set.'
        sort:
          $ref: '#/components/schemas/kv.v1.Step.Sort'
          description: 'Part of the oneof step: at most one of its fields is set.'
      type: object
    kv.v1.Step.Apply:
      description: Apply adds the result of an expression to each row.
      properties:
        as:
          description: The name of the result. Defaults to expression.
          type: string
        expression:
          type: string
      type: object
    kv.v1.Step.Group:
      description: Group makes one row of all rows that have the same values.
      properties:
        by:
          description: By default, all rows form one group.
          items:
            type: string
          type: array
        reduce:
          items:
            $ref: '#/components/schemas/kv.v1.Step.Reducer'
          type: array
      type: object
    kv.v1.Step.Limit:
      description: Limit keeps a range of the rows.
      properties:
        count:
          description: By default, all remaining rows.
          type: integer
        offset:
          type: integer
      type: object
    kv.v1.Step.Load:
      description: Load adds a part of each value to its row.
      properties:
        as:
          description: The name of the result. Defaults to field.
          type: string
        field:
          description: A field of the index, a hash field, a JSON path or __key.
          type: string
      type: object
    kv.v1.Step.Order:
      description: Order is one criterion of a Sort.
      properties:
        descending:
          type: boolean
        field:
          type: string
      type: object
    kv.v1.Step.Reducer:
      description: Reducer computes a value of each group.
      properties:
        as:
          description: The name of the result. Defaults to function.
          type: string
        field:
          description: Empty for count.
          type: string
        function:
          description: One of count, count_distinct, sum, min, max, avg, tolist and
            first_value.
          type: string
      type: object
    kv.v1.Step.Sort:
      description: Sort orders the rows.
      properties:
        by:
          items:
            $ref: '#/components/schemas/kv.v1.Step.Order'
          type: array
      type: object
    kv.v1.Type:
      description: |-
        Type is the data type of a key.
        - TYPE_HASH: A map from fields to values.
        - TYPE_LIST: A sequence of values in insertion order.
        - TYPE_SET: An unordered collection of unique members.
        - TYPE_SORTED_SET: Unique members ordered by score.
        - TYPE_STREAM: Entries ordered by ID, each with its own fields. This API can read streams; use Redis commands to write them.
        - TYPE_JSON: A JSON document, whose text is the value. Use the Documents service to write it.
        - TYPE_BLOOM: A Bloom filter, whose value is an opaque encoding for dumps. Use Redis commands to add and test items.
      enum:
      - TYPE_STRING
      - TYPE_HASH
      - TYPE_LIST
      - TYPE_SET
      - TYPE_SORTED_SET
      - TYPE_STREAM
      - TYPE_JSON
      - TYPE_BLOOM
      type: string
    kv.v1.WatchRequest:
      properties:
        afterVersion:
          description: |-
            Start after the change that created this version. Valid only when watching a single key.
            Part of the oneof start: at most one of its fields is set.
          format: uint64
          type:
          - string
          - integer
        database:
          description: The database number, from 0 to 15.
          type: integer
        heartbeat:
          description: The interval between heartbeats while nothing changes, at least
            100 ms. Defaults to 5 s.
          examples:
          - 60s
          - 0.250s
          type: string
        key:
          contentEncoding: base64
          description: |-
            Watch this key.
            Part of the oneof target: at most one of its fields is set.
          type: string
        prefix:
          contentEncoding: base64
          description: |-
            Watch all keys with this prefix. An empty prefix matches every key.
            Part of the oneof target: at most one of its fields is set.
          type: string
        resumeToken:
          contentEncoding: base64
          description: |-
            Resume after the response with this token, from a watch of the same key or prefix.
            Part of the oneof start: at most one of its fields is set.
          type: string
      type: object
    kv.v1.WatchResponse:
      properties:
        events:
          description: The changes. Empty in a heartbeat and in the first response.
          items:
            $ref: '#/components/schemas/kv.v1.Event'
          type: array
        resumeToken:
          contentEncoding: base64
          description: The token for resuming after this response. All earlier changes
            have been sent.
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
          description: Absent for strings.
          enum:
          - hash
          - list
          - set
          - sorted_set
        valueBase64:
          type: string
      type: object
    stream:
      description: The metadata of a stream, on the stream's first line. Continuation
        lines list the pending entries of its consumer groups. Absent unless the user
        has permission to run XINFO STREAM and XPENDING.
      properties:
        entriesAdded:
          type: integer
        groups:
          items:
            $ref: '#/components/schemas/consumerGroup'
          type: array
        idempotency:
          description: The state of XADD IDMP. Absent if the stream has not used it.
          properties:
            added:
              type: integer
            duplicates:
              type: integer
            maxMessages:
              type: integer
            messages:
              items:
                properties:
                  entry:
                    type: string
                  idBase64:
                    type: string
                  producerBase64:
                    type: string
                type: object
              type: array
            seconds:
              type: integer
          type: object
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
    The HTTP API of a ringkv cluster. Every node serves every key.

    /v1/... is the REST API: the key is in the path, the value is the body, and the version
    is the ETag. The paths that start with /kv.v1. serve the same data over gRPC and Connect.

    If authentication is enabled, send a user name and password (Basic) or a token (Bearer).
  title: ringkv
  version: v1
openapi: 3.1.0
paths:
  /kv.v1.Documents/DeleteDocument:
    post:
      description: |-
        DeleteDocument removes the values at a path, and the key if nothing is left of its document. A missing key
        or path is not an error.
      operationId: Documents_DeleteDocument
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.DeleteDocumentRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DeleteDocumentResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Documents
  /kv.v1.Documents/GetDocument:
    post:
      description: |-
        GetDocument returns the value at a path. A path with a wildcard, a slice, a union, a filter or .. returns
        an array of its matches. The call fails with NotFound if the key does not exist, or if any other path has
        no match.
      operationId: Documents_GetDocument
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.GetDocumentRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.GetDocumentResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Documents
  /kv.v1.Documents/PutDocument:
    post:
      description: |-
        PutDocument stores a document, replaces the values at a path, or adds a member to an object. It fails with
        NotFound if the path has no parent.
      operationId: Documents_PutDocument
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.PutDocumentRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.PutDocumentResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Documents
  /kv.v1.Indexes/Aggregate:
    post:
      description: Aggregate passes the matches of a query through a pipeline, and
        returns its rows.
      operationId: Indexes_Aggregate
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.AggregateRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.AggregateResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Indexes
  /kv.v1.Indexes/CreateIndex:
    post:
      description: |-
        CreateIndex creates an index, which also covers the keys that already exist. Repeating the call has no
        effect. It fails with FailedPrecondition if the name has another definition.
      operationId: Indexes_CreateIndex
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.CreateIndexRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.CreateIndexResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Indexes
  /kv.v1.Indexes/DropIndex:
    post:
      description: DropIndex removes an index and its aliases. A missing index is
        not an error.
      operationId: Indexes_DropIndex
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.DropIndexRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DropIndexResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Indexes
  /kv.v1.Indexes/GetIndex:
    post:
      description: GetIndex waits until an index is built, and describes it. It fails
        with NotFound if there is no such index.
      operationId: Indexes_GetIndex
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.GetIndexRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.GetIndexResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Indexes
  /kv.v1.Indexes/ListIndexes:
    post:
      description: ListIndexes returns the names of the indexes that the user may
        use.
      operationId: Indexes_ListIndexes
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.ListIndexesRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.ListIndexesResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Indexes
  /kv.v1.Indexes/Search:
    post:
      description: Search returns one page of the keys that match a query.
      operationId: Indexes_Search
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.SearchRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.SearchResponse'
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/connect.Error'
          description: Failure.
      tags:
      - kv.v1.Indexes
  /kv.v1.KV/Batch:
    post:
      description: Batch executes several operations, atomically if requested.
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
      description: Cluster returns the members of the cluster and the leader of each
        partition.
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
        Delete removes a key. It fails with FailedPrecondition if its condition is not met. Deleting a key that
        does not exist is not an error.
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
        DeleteElements removes elements by name or by index. It can return the removed elements, so it also pops
        from a queue. Removing the last element deletes the key.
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
        Dump streams keys with their values. It gives the same guarantee as Scan; it is not a point-in-time
        snapshot.

        The response is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs.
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
      description: Get returns a string or a JSON document. It fails with NotFound
        if the key does not exist.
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
        GetElements returns one page of the elements of a hash, list, set, sorted set or stream. It fails with
        NotFound if the key does not exist.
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
        Increment adds to a decimal integer and keeps the key's TTL. A missing key counts as 0. It fails with
        FailedPrecondition if the value is not an integer, and with OutOfRange if the result overflows 64 bits.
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
        IncrementElement adds to an integer field of a hash, or to the score of a sorted set member. A missing
        element counts as 0. It fails in the same cases as Increment.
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
      description: Put sets the value of a key. It fails with FailedPrecondition if
        its condition is not met.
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
        PutElements atomically adds elements to a collection, or replaces its elements. It fails with
        FailedPrecondition if the key has a different type.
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
        Scan streams keys without their values, in no particular order. A key that exists throughout the scan is
        returned once, but may be repeated if partitions split or merge. Scan, Dump and Watch omit keys that the
        user is not allowed to read.

        The response is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs.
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
        Watch streams changes to a key, or to all keys with a prefix, starting from a revision. The changes
        within a partition are delivered exactly once and in order, even across leader changes. Changes in
        different partitions are not ordered. Any node can serve any watch. If the user's permissions change, the
        stream ends with Unavailable and can be resumed with its last token.

        The response is a stream: see https://connectrpc.com/docs/protocol#streaming-rpcs.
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
      description: Lists backups and the latest restorable time. Requires permission
        to run LASTSAVE.
      operationId: listBackups
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  archivedTo:
                    description: The time up to which all writes are archived in the
                      backup location.
                    type: integer
                  backups:
                    description: The backups, newest first.
                    items:
                      properties:
                        bytes:
                          description: The total size of the keys and values, in bytes.
                          type: integer
                        clusterID:
                          type: string
                        damage:
                          description: The damage found by the last verification.
                          type: string
                        identity:
                          description: The name of the cluster that created the backup.
                          type: object
                        incomplete:
                          description: The backup did not finish and cannot be restored.
                          type: boolean
                        keys:
                          type: integer
                        logDamage:
                          description: Why the archived log ends at restorableTo,
                            if entries are missing or corrupt.
                          type: string
                        name:
                          type: string
                        partitions:
                          type: integer
                        restorableTo:
                          description: The latest time to which point-in-time recovery
                            can restore from this backup.
                          type: integer
                        stored:
                          description: The size in the backup location, in bytes.
                          type: integer
                        taken:
                          description: The point in time that the backup captures.
                          type: integer
                        verified:
                          description: When the backup was last verified. Absent if
                            it has never been verified.
                          type: integer
                        version:
                          description: The version of the node that created the backup.
                          type: string
                      type: object
                    type: array
                  looked:
                    description: When the backup location was last listed.
                    type: integer
                  next:
                    description: When the next backup is scheduled.
                    type: integer
                  others:
                    description: The other clusters that have backups in the location.
                    items:
                      type: object
                    type: array
                  problem:
                    description: The reason why backups are failing.
                    properties:
                      message:
                        type: string
                      reason:
                        type: string
                    type: object
                  running:
                    $ref: '#/components/schemas/backupProgress'
                  settings:
                    description: The backup location and schedule.
                    type: object
                type: object
          description: The backups. All times are Unix milliseconds.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    post:
      description: Starts a backup. Requires permission to run BGSAVE.
      operationId: startBackup
      requestBody:
        content:
          application/json:
            schema:
              properties:
                name:
                  description: Up to 63 letters, digits, dashes, underscores and dots.
                    Defaults to a timestamp.
                  type: string
              type: object
      responses:
        "202":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/backupProgress'
          description: The backup has started. Poll GET /v1/backups to see when it
            completes.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/cluster:
    get:
      description: Returns the members of the cluster and the leader of each partition.
      operationId: cluster
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.ClusterResponse'
          description: The cluster topology.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/documents/:
    delete:
      description: Deletes the values at a path, and the key if nothing is left of
        its document.
      operationId: deleteOddDocument
      parameters:
      - description: Requires the key to have this version. * matches any version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
                $ref: '#/components/schemas/kv.v1.DeleteDocumentResponse'
          description: The values were deleted or did not exist.
          headers:
            ETag:
              description: The new version, if the key still exists.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns a JSON document, or the value at a path. A path that can
        match several values returns an array of them.
      operationId: getOddDocument
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Returns 304 if the key has one of these versions. * matches any
          version.
        in: header
        name: If-None-Match
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema: {}
          description: The value.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
            Ringkv-Expires:
              description: When the key expires. Absent if it has no TTL.
              schema:
                format: date-time
                type: string
        "304":
          description: The key's version matches If-None-Match.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The key. Use this form for the empty key and for . and .., which
        cannot appear in a path.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: A JSONPath such as $.user.name. The leading $. is optional.
      in: query
      name: path
      schema:
        default: $
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    patch:
      description: Applies a merge patch (RFC 7396) to a JSON document, or to the
        values at a path.
      operationId: mergeOddDocument
      parameters:
      - description: The key's new time to live, in seconds or as a duration such
          as 1h30m.
        in: query
        name: ttl
        schema:
          default: keep
          type: string
      - description: Requires the key to have this version. * matches any version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema: {}
          application/merge-patch+json:
            schema: {}
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was updated.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was created.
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
      description: Stores a JSON document, replaces the values at a path, or adds
        a member to an object.
      operationId: putOddDocument
      parameters:
      - description: The key's new time to live, in seconds or as a duration such
          as 1h30m.
        in: query
        name: ttl
        schema:
          default: keep
          type: string
      - description: Requires the key to have this version. * matches any version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema: {}
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was updated.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was created.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/documents/{key}:
    delete:
      description: Deletes the values at a path, and the key if nothing is left of
        its document.
      operationId: deleteDocument
      parameters:
      - description: Requires the key to have this version. * matches any version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
                $ref: '#/components/schemas/kv.v1.DeleteDocumentResponse'
          description: The values were deleted or did not exist.
          headers:
            ETag:
              description: The new version, if the key still exists.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns a JSON document, or the value at a path. A path that can
        match several values returns an array of them.
      operationId: getDocument
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Returns 304 if the key has one of these versions. * matches any
          version.
        in: header
        name: If-None-Match
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema: {}
          description: The value.
          headers:
            ETag:
              description: The version.
              schema:
                type: string
            Ringkv-Expires:
              description: When the key expires. Absent if it has no TTL.
              schema:
                format: date-time
                type: string
        "304":
          description: The key's version matches If-None-Match.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The key, percent-encoded. Slashes do not need encoding.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: A JSONPath such as $.user.name. The leading $. is optional.
      in: query
      name: path
      schema:
        default: $
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    patch:
      description: Applies a merge patch (RFC 7396) to a JSON document, or to the
        values at a path.
      operationId: mergeDocument
      parameters:
      - description: The key's new time to live, in seconds or as a duration such
          as 1h30m.
        in: query
        name: ttl
        schema:
          default: keep
          type: string
      - description: Requires the key to have this version. * matches any version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema: {}
          application/merge-patch+json:
            schema: {}
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was updated.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was created.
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
      description: Stores a JSON document, replaces the values at a path, or adds
        a member to an object.
      operationId: putDocument
      parameters:
      - description: The key's new time to live, in seconds or as a duration such
          as 1h30m.
        in: query
        name: ttl
        schema:
          default: keep
          type: string
      - description: Requires the key to have this version. * matches any version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
        example: '"8e03978e-40d5"'
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema: {}
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was updated.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was created.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/elements/:
    delete:
      description: Deletes elements by name or by index. Removing the last element
        deletes the key.
      operationId: deleteOddElements
      parameters:
      - description: The fields or members to delete.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: For lists and sorted sets, the zero-based index of the first
          element to delete. A negative index counts from the end.
        in: query
        name: start
        schema:
          type: integer
      - description: The number of elements to delete from start. Defaults to 1.
        in: query
        name: count
        schema:
          type: integer
      - description: Returns the deleted elements.
        in: query
        name: return
        schema:
          type: boolean
      - description: Requires the key to have this version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The collection was updated.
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
      description: Returns one page of a hash, list, set, sorted set or stream, with
        up to 1,000 elements and about 1 MiB.
      operationId: getOddElements
      parameters:
      - description: Returns only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: For lists and sorted sets, the zero-based index of the first
          element. A negative index counts from the end.
        in: query
        name: start
        schema:
          type: integer
      - description: The maximum number of elements to return. 0 returns a full page.
        in: query
        name: limit
        schema:
          type: integer
      - description: The page token from the previous response.
        in: query
        name: page
        schema:
          type: string
      - description: Allows any replica to serve the read, so the result may be stale.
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
    - description: The key. Use this form for the empty key and for . and .., which
        cannot appear in a path.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: Adds elements to a collection. With name and either add or score,
        increments one element instead.
      operationId: addOddElements
      parameters:
      - description: For lists, inserts before this zero-based index. A negative index
          counts from the end.
        in: query
        name: before
        schema:
          type: integer
      - description: For lists, overwrites the elements starting at this index.
        in: query
        name: at
        schema:
          type: integer
      - description: The field or member to increment. The request must not have a
          body.
        in: query
        name: name
        schema:
          type: string
      - description: The amount to add to an integer in a hash.
        in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: The amount to add to the score of a sorted set member.
        in: query
        name: score
        schema:
          type: number
      - description: The time to live, in seconds or as a duration such as 1h30m.
        in: query
        name: ttl
        schema:
          type: string
      - description: Requires the key to have this version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The collection was updated.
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
      description: Replaces the key's value with these elements.
      operationId: replaceOddElements
      parameters:
      - description: The time to live, in seconds or as a duration such as 1h30m.
        in: query
        name: ttl
        schema:
          type: string
      - description: Requires the key to have this version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The collection was updated.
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
      description: Deletes elements by name or by index. Removing the last element
        deletes the key.
      operationId: deleteElements
      parameters:
      - description: The fields or members to delete.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: For lists and sorted sets, the zero-based index of the first
          element to delete. A negative index counts from the end.
        in: query
        name: start
        schema:
          type: integer
      - description: The number of elements to delete from start. Defaults to 1.
        in: query
        name: count
        schema:
          type: integer
      - description: Returns the deleted elements.
        in: query
        name: return
        schema:
          type: boolean
      - description: Requires the key to have this version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The collection was updated.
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
      description: Returns one page of a hash, list, set, sorted set or stream, with
        up to 1,000 elements and about 1 MiB.
      operationId: getElements
      parameters:
      - description: Returns only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: For lists and sorted sets, the zero-based index of the first
          element. A negative index counts from the end.
        in: query
        name: start
        schema:
          type: integer
      - description: The maximum number of elements to return. 0 returns a full page.
        in: query
        name: limit
        schema:
          type: integer
      - description: The page token from the previous response.
        in: query
        name: page
        schema:
          type: string
      - description: Allows any replica to serve the read, so the result may be stale.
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
    - description: The key, percent-encoded. Slashes do not need encoding.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: Adds elements to a collection. With name and either add or score,
        increments one element instead.
      operationId: addElements
      parameters:
      - description: For lists, inserts before this zero-based index. A negative index
          counts from the end.
        in: query
        name: before
        schema:
          type: integer
      - description: For lists, overwrites the elements starting at this index.
        in: query
        name: at
        schema:
          type: integer
      - description: The field or member to increment. The request must not have a
          body.
        in: query
        name: name
        schema:
          type: string
      - description: The amount to add to an integer in a hash.
        in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: The amount to add to the score of a sorted set member.
        in: query
        name: score
        schema:
          type: number
      - description: The time to live, in seconds or as a duration such as 1h30m.
        in: query
        name: ttl
        schema:
          type: string
      - description: Requires the key to have this version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The collection was updated.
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
      description: Replaces the key's value with these elements.
      operationId: replaceElements
      parameters:
      - description: The time to live, in seconds or as a duration such as 1h30m.
        in: query
        name: ttl
        schema:
          type: string
      - description: Requires the key to have this version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The collection was updated.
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
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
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
  /v1/indexes:
    get:
      description: Returns the definitions of a database's search indexes whose keys
        the user may read.
      operationId: listIndexes
      parameters:
      - description: The database number.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Allows any replica to serve the read, so the result may be stale.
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
                properties:
                  indexes:
                    items:
                      properties:
                        aliases:
                          items:
                            type: string
                          type: array
                        aliasesBase64:
                          items:
                            type: string
                          type: array
                        definition:
                          description: The arguments that follow the name in FT.CREATE.
                          items:
                            type: string
                          type: array
                        definitionBase64:
                          items:
                            type: string
                          type: array
                        index:
                          type: string
                        indexBase64:
                          type: string
                      type: object
                    type: array
                type: object
          description: The indexes.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/indexes/{name}:
    delete:
      description: Removes an index and its aliases.
      operationId: dropIndex
      parameters:
      - description: delete first deletes the keys in the index, though not atomically.
        in: query
        name: keys
        schema:
          default: keep
          enum:
          - keep
          - delete
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.DropIndexResponse'
          description: The index was removed or did not exist.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Waits until an index is built, and describes it.
      operationId: getIndex
      parameters:
      - description: Allows a standby cluster to serve the read.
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
                properties:
                  bytes:
                    description: The memory of the index, for one replica of each
                      partition.
                    type: integer
                  definition:
                    $ref: '#/components/schemas/kv.v1.IndexDefinition'
                  failure:
                    description: A message that names one of those keys and the cause.
                    type: string
                  failures:
                    description: The number of keys that are left out, because a value
                      does not fit its field.
                    type: integer
                  index:
                    type: string
                  keys:
                    description: The number of keys in the index.
                    type: integer
                type: object
          description: The index.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The name or an alias of the index, percent-encoded.
      in: path
      name: name
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    put:
      description: Creates an index. Fails with 412 if the name has another definition.
      operationId: createIndex
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.IndexDefinition'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.CreateIndexResponse'
          description: The index already has this definition.
        "201":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/kv.v1.CreateIndexResponse'
          description: The index was created.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/indexes/{name}/aggregate:
    parameters:
    - description: The name or an alias of the index, percent-encoded.
      in: path
      name: name
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    - description: Allows a standby cluster to serve the read.
      in: query
      name: consistency
      schema:
        enum:
        - any
    - description: The time limit, up to 10m. It includes the wait for a build.
      in: query
      name: timeout
      schema:
        default: 1m
        type: string
    post:
      description: Passes the matches of a query through a pipeline, and returns its
        rows.
      operationId: aggregate
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.Aggregation'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  rows:
                    items:
                      type: object
                    type: array
                type: object
          description: The rows.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/indexes/{name}/search:
    parameters:
    - description: The name or an alias of the index, percent-encoded.
      in: path
      name: name
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    - description: Allows a standby cluster to serve the read.
      in: query
      name: consistency
      schema:
        enum:
        - any
    - description: The time limit, up to 10m. It includes the wait for a build.
      in: query
      name: timeout
      schema:
        default: 1m
        type: string
    post:
      description: Returns one page of the keys that match a query.
      operationId: search
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/kv.v1.Search'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  hits:
                    items:
                      properties:
                        distances:
                          additionalProperties:
                            type:
                            - number
                            - string
                          description: The distances that the vector clauses yield,
                            by name. One that overflows is a string.
                          type: object
                        key:
                          type: string
                        keyBase64:
                          description: Replaces key if that is not UTF-8.
                          type: string
                        score:
                          description: Present with withScores.
                          type: number
                        value:
                          description: The document, or an object with the fields
                            of the hash or the requested fields. Absent with keysOnly.
                      type: object
                    type: array
                  total:
                    description: The number of matches on all pages.
                    type: integer
                type: object
          description: The matches.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/keys:
    get:
      description: Streams keys in no particular order, one JSON object per line.
      operationId: listKeys
      parameters:
      - description: The database number.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Returns only keys with this prefix.
        in: query
        name: prefix
        schema:
          type: string
      - description: Returns only keys that match this glob pattern, as in SCAN MATCH.
        in: query
        name: match
        schema:
          type: string
      - description: Returns only keys of this type.
        in: query
        name: type
        schema:
          enum:
          - string
          - hash
          - list
          - set
          - sorted_set
          - stream
      - description: Ends the page after about this long, such as 500ms, even if it
          has no keys yet.
        in: query
        name: within
        schema:
          type: string
      - description: Includes values.
        in: query
        name: values
        schema:
          type: boolean
      - description: The maximum number of keys to return. 0 means no limit.
        in: query
        name: limit
        schema:
          type: integer
      - description: The page token from the last line of the previous response.
        in: query
        name: page
        schema:
          type: string
      - description: Allows any replica to serve the read, so the result may be stale.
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
                    description: This line contains further elements of the previous
                      line's key.
                    type: boolean
                  db:
                    description: In a listing with values, the database, unless that
                      is 0.
                    type: integer
                  elements:
                    description: The elements of a collection, in place of value.
                    items:
                      $ref: '#/components/schemas/element'
                    type: array
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  expires:
                    format: date-time
                    type: string
                  key:
                    type: string
                  keyBase64:
                    description: The key in base64, if it is not valid UTF-8.
                    type: string
                  page:
                    description: The token for the next page, on a final line of its
                      own. Absent when the scan is complete.
                    type: string
                  stream:
                    $ref: '#/components/schemas/stream'
                  type:
                    description: The type of the key. Absent for strings.
                    enum:
                    - hash
                    - list
                    - set
                    - sorted_set
                    - stream
                  value:
                    type: string
                  valueBase64:
                    description: The value in base64, if it is not valid UTF-8.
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
      description: Deletes the key.
      operationId: deleteOddKey
      parameters:
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The key was deleted or did not exist.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns the value of a string key.
      operationId: getOddKey
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Returns 304 if the key has one of these versions. * matches any
          version.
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
              description: When the key expires. Absent if it has no TTL.
              schema:
                format: date-time
                type: string
        "304":
          description: The key's version matches If-None-Match.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The key. Use this form for the empty key and for . and .., which
        cannot appear in a path.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: With add, increments a decimal integer. With ttl, sets the TTL
        of a key of any type.
      operationId: addToOddKey
      parameters:
      - in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: The new time to live, in seconds or as a duration such as 1h30m.
          never removes the TTL. The value is unchanged.
        in: query
        name: ttl
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  value:
                    format: int64
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The value after the increment.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        "204":
          description: The TTL was set.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    put:
      description: Sets the key to the request body.
      operationId: putOddKey
      parameters:
      - description: The time to live, in seconds or as a duration such as 1h30m.
          keep retains the current TTL.
        examples:
          minute:
            value: 60s
        in: query
        name: ttl
        schema:
          type: string
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was updated.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was created.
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
      description: Deletes the key.
      operationId: deleteKey
      parameters:
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
          description: The key was deleted or did not exist.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    get:
      description: Returns the value of a string key.
      operationId: getKey
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Returns 304 if the key has one of these versions. * matches any
          version.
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
              description: When the key expires. Absent if it has no TTL.
              schema:
                format: date-time
                type: string
        "304":
          description: The key's version matches If-None-Match.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The key, percent-encoded. Slashes do not need encoding.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
    post:
      description: With add, increments a decimal integer. With ttl, sets the TTL
        of a key of any type.
      operationId: addToKey
      parameters:
      - in: query
        name: add
        schema:
          format: int64
          type: integer
      - description: The new time to live, in seconds or as a duration such as 1h30m.
          never removes the TTL. The value is unchanged.
        in: query
        name: ttl
        schema:
          type: string
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  value:
                    format: int64
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The value after the increment.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        "204":
          description: The TTL was set.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    put:
      description: Sets the key to the request body.
      operationId: putKey
      parameters:
      - description: The time to live, in seconds or as a duration such as 1h30m.
          keep retains the current TTL.
        examples:
          minute:
            value: 60s
        in: query
        name: ttl
        schema:
          type: string
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Requires that the key does not exist.
        in: header
        name: If-None-Match
        schema:
          const: '*'
      - description: Retries with the same idempotency key return the stored response
          and do not execute the write again.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was updated.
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
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  version:
                    format: uint64
                    type: string
                type: object
          description: The key was created.
          headers:
            ETag:
              description: The new version.
              schema:
                type: string
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/memory-usage:
    post:
      description: Returns the memory usage of up to 1,000 keys. Requires permission
        to run MEMORY USAGE.
      operationId: memoryUsage
      parameters:
      - description: The database number.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      requestBody:
        content:
          application/json:
            schema:
              properties:
                keysBase64:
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
                  bytes:
                    description: One size per key, in request order. Null if the key
                      does not exist or the user is not allowed to read it.
                    items:
                      type:
                      - integer
                      - "null"
                    type: array
                type: object
          description: The sizes.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/past/{time}/elements/:
    get:
      description: Returns one page of the key's elements at an earlier point in time.
      operationId: getOddPastElements
      parameters:
      - description: Returns only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: For lists and sorted sets, the zero-based index of the first
          element. A negative index counts from the end.
        in: query
        name: start
        schema:
          type: integer
      - description: The maximum number of elements to return. 0 returns a full page.
        in: query
        name: limit
        schema:
          type: integer
      - description: The page token from the previous response.
        in: query
        name: page
        schema:
          type: string
      - description: Allows any replica to serve the read, so the result may be stale.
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
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: The key. Use this form for the empty key and for . and .., which
        cannot appear in a path.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/past/{time}/elements/{key}:
    get:
      description: Returns one page of the key's elements at an earlier point in time.
      operationId: getPastElements
      parameters:
      - description: Returns only these fields or members.
        in: query
        name: name
        schema:
          items:
            type: string
          type: array
      - description: For lists and sorted sets, the zero-based index of the first
          element. A negative index counts from the end.
        in: query
        name: start
        schema:
          type: integer
      - description: The maximum number of elements to return. 0 returns a full page.
        in: query
        name: limit
        schema:
          type: integer
      - description: The page token from the previous response.
        in: query
        name: page
        schema:
          type: string
      - description: Allows any replica to serve the read, so the result may be stale.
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
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: The key, percent-encoded. Slashes do not need encoding.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/past/{time}/functions:
    get:
      description: Returns the function libraries at an earlier point in time.
      operationId: listPastFunctions
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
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
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
  /v1/past/{time}/indexes:
    get:
      description: Returns the definitions of search indexes at an earlier point in
        time.
      operationId: listPastIndexes
      parameters:
      - description: The database number.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Allows any replica to serve the read, so the result may be stale.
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
                properties:
                  indexes:
                    items:
                      properties:
                        aliases:
                          items:
                            type: string
                          type: array
                        aliasesBase64:
                          items:
                            type: string
                          type: array
                        definition:
                          description: The arguments that follow the name in FT.CREATE.
                          items:
                            type: string
                          type: array
                        definitionBase64:
                          items:
                            type: string
                          type: array
                        index:
                          type: string
                        indexBase64:
                          type: string
                      type: object
                    type: array
                type: object
          description: The indexes.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
  /v1/past/{time}/keys:
    get:
      description: Streams the keys that existed at an earlier point in time, one
        JSON object per line.
      operationId: listPastKeys
      parameters:
      - description: The database number.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Returns only keys with this prefix.
        in: query
        name: prefix
        schema:
          type: string
      - description: Returns only keys that match this glob pattern, as in SCAN MATCH.
        in: query
        name: match
        schema:
          type: string
      - description: Returns only keys of this type.
        in: query
        name: type
        schema:
          enum:
          - string
          - hash
          - list
          - set
          - sorted_set
          - stream
      - description: Ends the page after about this long, such as 500ms, even if it
          has no keys yet.
        in: query
        name: within
        schema:
          type: string
      - description: Includes values.
        in: query
        name: values
        schema:
          type: boolean
      - description: The maximum number of keys to return. 0 means no limit.
        in: query
        name: limit
        schema:
          type: integer
      - description: The page token from the last line of the previous response.
        in: query
        name: page
        schema:
          type: string
      - description: Allows any replica to serve the read, so the result may be stale.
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
                    description: This line contains further elements of the previous
                      line's key.
                    type: boolean
                  db:
                    description: In a listing with values, the database, unless that
                      is 0.
                    type: integer
                  elements:
                    description: The elements of a collection, in place of value.
                    items:
                      $ref: '#/components/schemas/element'
                    type: array
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  expires:
                    format: date-time
                    type: string
                  key:
                    type: string
                  keyBase64:
                    description: The key in base64, if it is not valid UTF-8.
                    type: string
                  page:
                    description: The token for the next page, on a final line of its
                      own. Absent when the scan is complete.
                    type: string
                  stream:
                    $ref: '#/components/schemas/stream'
                  type:
                    description: The type of the key. Absent for strings.
                    enum:
                    - hash
                    - list
                    - set
                    - sorted_set
                    - stream
                  value:
                    type: string
                  valueBase64:
                    description: The value in base64, if it is not valid UTF-8.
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
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
  /v1/past/{time}/keys/:
    get:
      description: Returns the value of the key at an earlier point in time.
      operationId: getOddPastKey
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Returns 304 if the key has one of these versions. * matches any
          version.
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
              description: When the key expires. Absent if it has no TTL.
              schema:
                format: date-time
                type: string
        "304":
          description: The key's version matches If-None-Match.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: The key. Use this form for the empty key and for . and .., which
        cannot appear in a path.
      in: query
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/past/{time}/keys/{key}:
    get:
      description: Returns the value of the key at an earlier point in time.
      operationId: getPastKey
      parameters:
      - description: Allows any replica to serve the read, so the result may be stale.
        in: query
        name: consistency
        schema:
          enum:
          - any
      - description: Requires the key to have one of these versions. * matches any
          version.
        in: header
        name: If-Match
        schema:
          type: string
      - description: Returns 304 if the key has one of these versions. * matches any
          version.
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
              description: When the key expires. Absent if it has no TTL.
              schema:
                format: date-time
                type: string
        "304":
          description: The key's version matches If-None-Match.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    parameters:
    - description: The point in time to read, which the cluster's backups must cover.
      in: path
      name: time
      required: true
      schema:
        format: date-time
        type: string
    - description: The key, percent-encoded. Slashes do not need encoding.
      in: path
      name: key
      required: true
      schema:
        type: string
    - description: The database number.
      in: query
      name: db
      schema:
        default: 0
        maximum: 15
        minimum: 0
        type: integer
  /v1/restore:
    post:
      description: Writes up to 1,000 distinct keys, in any order and not atomically.
        After an error, some of them may have been written.
      operationId: restoreKeys
      parameters:
      - description: Prevents a retry from adding the same elements twice.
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
          description: All keys were written.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/size:
    get:
      description: Returns the number of keys in a database.
      operationId: size
      parameters:
      - description: The database number.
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
          description: The number of keys.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/usage:
    get:
      description: Measures the memory of a database by key prefix. Counts the keys
        on which the user may run SCAN and MEMORY USAGE.
      operationId: usage
      parameters:
      - description: Measure only keys with this prefix, and group them by what follows
          it.
        in: query
        name: prefix
        schema:
          type: string
      - description: The text that ends a prefix.
        in: query
        name: separator
        schema:
          default: ':'
          type: string
      - description: The number of separators in a prefix.
        in: query
        name: depth
        schema:
          default: 1
          maximum: 16
          minimum: 1
          type: integer
      - description: The number of prefixes to return.
        in: query
        name: limit
        schema:
          default: 20
          maximum: 1000
          minimum: 1
          type: integer
      - description: After this time, estimate the result from the keys measured so
          far.
        in: query
        name: within
        schema:
          default: 10s
          type: string
      - description: The database number.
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
            application/x-ndjson:
              schema:
                properties:
                  bytes:
                    type: integer
                  done:
                    type: boolean
                  keys:
                    type: integer
                  omitted:
                    description: There are more prefixes than those listed.
                    type: boolean
                  prefixes:
                    description: The largest prefixes. Keys without a further separator
                      have the prefix of the request.
                    items:
                      properties:
                        bytes:
                          type: integer
                        keys:
                          type: integer
                        prefix:
                          type: string
                        prefixBase64:
                          description: Replaces prefix if it is not valid UTF-8.
                          type: string
                      type: object
                    type: array
                  scanned:
                    description: The fraction of the database that was measured. Below
                      1, all numbers are estimates.
                    type: number
                  truncated:
                    description: There were too many prefixes to count them all, so
                      the numbers of a prefix may be too low.
                    type: boolean
                type: object
          description: 'One JSON object per line: progress, and then the result. A
            response without a line that has done set is incomplete.'
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/users:
    get:
      description: Lists users, without their passwords. Requires permission to run
        ACL LIST.
      operationId: listUsers
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  mode:
                    description: Whether clients must authenticate.
                    enum:
                    - Open
                    - Optional
                    - Required
                  revision:
                    description: Increases with every change to the users.
                    type: integer
                  users:
                    items:
                      properties:
                        enabled:
                          type: boolean
                        formerOwner:
                          description: The owner that a restored user had before the
                            restore.
                          type: string
                        inheritedPasswords:
                          description: How many of the passwords came from a backup
                            or a primary and are not the owner's.
                          type: integer
                        name:
                          type: string
                        owner:
                          description: The resource that manages this user, such as
                            a KVUser. Change the user through that resource.
                          type: string
                        passwords:
                          description: The number of passwords.
                          type: integer
                        rules:
                          description: The ACL rules, in the format of ACL LIST.
                          type: string
                        setIn:
                          description: The ID of the cluster in which the owner last
                            set the user.
                          type: string
                      type: object
                    type: array
                type: object
          description: The users.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
    post:
      description: Creates or replaces several users in one atomic change. Other users
        are kept. Requires permission to run ACL SETUSER.
      operationId: replaceUsers
      requestBody:
        content:
          application/json:
            schema:
              properties:
                force:
                  description: Allows a change after which no user can manage users,
                    or clients no longer need a password.
                  type: boolean
                users:
                  additionalProperties:
                    items:
                      type: string
                    type: array
                  description: The complete rules of each user, as in an ACL file.
                  example:
                    shop:
                    - "on"
                    - '>password'
                    - ~cart:*
                    - +@read
                  type: object
              type: object
        required: true
      responses:
        "204":
          description: All nodes have applied the change.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/users/{name}:
    delete:
      description: Deletes a user and closes its connections. Requires permission
        to run ACL DELUSER.
      operationId: deleteUser
      responses:
        "200":
          content:
            application/json:
              schema:
                properties:
                  deleted:
                    description: Whether the user existed.
                    type: boolean
                type: object
          description: The user was deleted or did not exist.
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
        Creates or updates a user, and responds once all nodes have applied the change. Requires permission to run ACL SETUSER.
        On a cluster without authentication, setting a password for the default user makes authentication mandatory for all clients.
      operationId: changeUser
      parameters:
      - description: Requires that the user does not exist.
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
                  description: Adds a random password. Existing passwords remain valid.
                  type: boolean
                rules:
                  description: ACL SETUSER rules, applied on top of the existing ones.
                    A new user is enabled and has no permissions until rules grant
                    them.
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
                    description: The new password, if requested. It cannot be retrieved
                      later.
                    type: string
                type: object
          description: The user was updated.
        "201":
          content:
            application/json:
              schema:
                properties:
                  name:
                    type: string
                  password:
                    description: The new password, if requested. It cannot be retrieved
                      later.
                    type: string
                type: object
          description: The user was created.
        default:
          $ref: '#/components/responses/failure'
      tags:
      - plain
  /v1/watch:
    get:
      description: Streams changes, one JSON object per line. A line that contains
        only resume is a heartbeat.
      operationId: watchKeys
      parameters:
      - description: The database number.
        in: query
        name: db
        schema:
          default: 0
          maximum: 15
          minimum: 0
          type: integer
      - description: Watches this key.
        in: query
        name: key
        schema:
          type: string
      - description: Watches all keys with this prefix. An empty prefix matches every
          key.
        in: query
        name: prefix
        schema:
          type: string
      - description: Starts after the change that created this version of the key.
        in: query
        name: after
        schema:
          type: integer
      - description: Resumes after the line with this resume token.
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
                    description: The elements of a collection, in place of value.
                    items:
                      $ref: '#/components/schemas/element'
                    type: array
                  etag:
                    description: The version as an ETag, for use in If-Match.
                    type: string
                  expires:
                    format: date-time
                    type: string
                  key:
                    type: string
                  keyBase64:
                    description: The key in base64, if it is not valid UTF-8.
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
                    description: The type of the key. Absent for strings.
                    enum:
                    - hash
                    - list
                    - set
                    - sorted_set
                    - stream
                  value:
                    type: string
                  valueBase64:
                    description: The value in base64, if it is not valid UTF-8.
                    type: string
                  valueOmitted:
                    description: The value is too large to retain, or the collection
                      has many elements or has changed again. Read the key to get
                      its value.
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
- description: The REST API.
  name: plain
- description: The Connect API (JSON over HTTP). The same paths serve gRPC.
  name: kv.v1.KV
- description: JSON documents over Connect and gRPC.
  name: kv.v1.Documents
- description: Search over Connect and gRPC.
  name: kv.v1.Indexes
