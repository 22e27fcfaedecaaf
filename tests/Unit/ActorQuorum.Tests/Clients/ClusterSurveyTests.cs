using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.Tests.Clients.SessionFixture;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Clients;

/// <summary>A client asks its endpoints which cluster they belong to when it needs to know, and otherwise leaves them alone.</summary>
[Trait("Kind", "gate")]
public sealed class ClusterSurveyTests
{
    private const string List = nameof(EtcdMethods.MemberList);

    [Theory, AllCombinations]
    public void Silent_endpoints_delay_the_first_call_by_two_seconds_but_only_briefly_beside_a_majority(
        [Values(1, 3)] int healthy, bool isStream) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 5);
        foreach (var node in client.Nodes.Skip(healthy)) node.Condition = NodeCondition.Hung;
        var end = await client.CallAsync(isStream ? CreateRules(RetryMode.Stream, 2) : CreateRules(RetryMode.Deduplicated));
        end.RequireSuccess(healthy == 1 ? 2.1 : 0.3);
    });

    [Fact]
    public void A_new_client_finds_a_replacement_that_responds_after_the_old_majority() => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 3);
        var replacement = client.Nodes[2].Cluster = client.Cluster.Derive(ClusterIntent.Recover, id: 7);
        client.Nodes[2].BeforeAsync = call => PassAsync(0.2, call.Ended);

        await WriteAsync(client);

        (client.Cluster.Effects, replacement.Effects).ShouldBe((0, 1));
    });

    [Fact]
    public void A_running_client_finds_a_replacement_at_a_silent_endpoint_within_five_seconds() => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 3);
        client.Nodes[2].Condition = NodeCondition.Down;
        await WriteAsync(client);
        var replacement = client.Nodes[2].Cluster = client.Cluster.Derive(ClusterIntent.Recover, id: 7);
        client.Nodes[2].Condition = NodeCondition.Healthy;
        await PassAsync(5.1);
        await WriteAsync(client);
        await PassAsync(0.1);

        await WriteAsync(client);

        replacement.Effects.ShouldBe(1);
    });

    [Theory, AllCombinations]
    public void The_first_calls_share_one_survey_even_with_an_expired_token(bool triesOnce, bool isWatch, bool isExpired) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 2, triesOnce: triesOnce, hasLogin: true);
        var rejections = isExpired ? 1 : 0;
        client.Nodes[0].BeforeAsync = call => call.Method == List && rejections-- > 0
            ? throw new RpcException(new(StatusCode.Unauthenticated, EtcdErrors.BadToken))
            : Task.CompletedTask;
        client.Nodes[1].BeforeAsync = call => PassAsync(0.1, call.Ended);
        var rules = CreateRules(isWatch ? RetryMode.Stream : RetryMode.Idempotent) with { AdmitsItself = isWatch };
        foreach (var end in await Task.WhenAll(client.CallAsync(rules), client.CallAsync(rules))) end.RequireSuccess(0.2);
        client.Nodes[1].Count(List).ShouldBe(triesOnce || isWatch ? 0 : 1);
    });

    [Theory, AllCombinations]
    public void Surveys_are_repeated_only_for_a_new_cluster_or_one_that_could_be_replaced_unnoticed(
        [Values(1, 2)] int addresses, bool checksClusterId, bool isNew, bool isBusy) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses);
        if (!checksClusterId) client.Cluster.Founding = 0;
        if (!checksClusterId && isNew) client.Cluster.IsBootstrapping = true;
        if (!checksClusterId || isNew) client.Cluster.Level = 1;
        await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        var calls = isBusy ? 18 : 6;
        for (var call = 0; call < calls; call++)
        {
            await PassAsync(isBusy ? 0.4 : 1.2);
            await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        }

        var couldBeReplaced = !checksClusterId && addresses == 1 && !isBusy;
        client.Nodes[0].Count(List).ShouldBe(1 + (isNew ? 1 : 0) + (couldBeReplaced ? calls : 0));
        client.SettingsReads.ShouldBeInRange(5, 8);
    });

    [Theory, AllCombinations]
    public void Responses_of_another_cluster_cause_a_limited_number_of_surveys(bool checksClusterId) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 3);
        if (!checksClusterId) client.Cluster.Founding = 0;
        await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        await PassAsync(0.01);
        for (var response = 0; response < 4; response++)
        {
            await PassAsync(0.3);
            client.Session.Endpoints[2].TranslateException(Endpoint.OtherCluster());
        }

        await PassAsync(0.1);
        (client.Nodes[0].Count(List), client.Session.Home.Current!.Addresses.Length).ShouldBe((3, 3));
        ResponseHeaders.FindClusterId(new LeaseKeepAliveResponse { Header = new() { ClusterId = 7 } }, default).ShouldBe(7ul);
        ResponseHeaders.FindClusterId(client.Cluster.Answer, default).ShouldBeNull();
    });

    [Theory, AllCombinations]
    public void A_replaced_endpoint_is_retired_once_the_cluster_responds_at_the_new_one(bool responds, bool onlyWatches) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 1);
        await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        var old = client.Session.Endpoints[0];
        client.Settings = [GetAddress(1)];
        client.Routes[GetAddress(1)] = [new(client.Cluster, 2) { Condition = responds ? NodeCondition.Healthy : NodeCondition.Down }];
        for (var step = 0; step < 2; step++)
        {
            await PassAsync(1.1);
            if (onlyWatches) client.Session.OnClusterResponse();
            else await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        }

        (!client.Session.Endpoints.Contains(old), client.Channels[0].Reconnects > 0).ShouldBe((responds, responds));
        (await Record.ExceptionAsync(() => client.Session.AdmitAsync(old, default, default)) is CallFailedException).ShouldBe(responds);
    });

    private static Task<ByteString> WriteAsync(SessionFixture client) => client.Session.Runner.CallAsync(
        (endpoint, options) => Start(endpoint, options, ByteString.CopyFromUtf8("write")), CreateRules(RetryMode.Deduplicated));
}
