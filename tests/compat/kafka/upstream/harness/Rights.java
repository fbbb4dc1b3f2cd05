// SPDX-License-Identifier: GPL-2.0-only
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.server.authorizer.*;

/** This stands in for a broker's Authorizer, and manages kbroker's ACLs with Kafka's requests. */
record Rights(Broker broker) {
    private AbstractResponse call(ApiMessage request) {
        AbstractResponse answer = broker.call(request, 3);
        answer.errorCounts().keySet().forEach(Errors::maybeThrow);
        return answer;
    }

    public List<?> createAcls(Object context, List<AclBinding> acls) {
        call(new CreateAclsRequestData()
            .setCreations(acls.stream().map(CreateAclsRequest::aclCreation).toList()));
        return Collections.nCopies(acls.size(),
            CompletableFuture.completedFuture(AclCreateResult.SUCCESS));
    }

    public List<?> deleteAcls(Object context, List<AclBindingFilter> filters) {
        var answer = (DeleteAclsResponse) call(new DeleteAclsRequestData()
            .setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList()));
        return answer.filterResults().stream()
            .map(result -> result.matchingAcls().stream().map(DeleteAclsResponse::aclBinding)
                .map(AclDeleteResult.AclBindingDeleteResult::new).toList())
            .map(deleted -> CompletableFuture.completedFuture(new AclDeleteResult(deleted)))
            .toList();
    }

    public List<AclBinding> acls(AclBindingFilter filter) {
        var request = new DescribeAclsRequest.Builder(filter).build().data();
        return DescribeAclsResponse.aclBindings(((DescribeAclsResponse) call(request)).acls());
    }
}
