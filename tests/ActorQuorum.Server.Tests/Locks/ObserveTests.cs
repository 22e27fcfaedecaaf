using ActorQuorum.Etcd;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Locks;

public sealed class ObserveTests
{
    private static readonly LeaderRequest s_election = new() { Name = ByteString.CopyFromUtf8("election") };

    [Fact]
    public async Task An_observer_gets_each_value_of_the_leader_at_once()
    {
        await using var rig = await ServerRig.OpenAsync();
        await ProclaimAsync(rig, "first");

        await using var answers = await rig.Client.OpenAsync("/v3electionpb.Election/Observe", s_election).InTime();

        (await WireClient.ReadAsync(answers, LeaderResponse.Parser)).Kv.Value.ToStringUtf8().ShouldBe("first");
        await ProclaimAsync(rig, "second");
        (await WireClient.ReadAsync(answers, LeaderResponse.Parser)).Kv.Value.ToStringUtf8().ShouldBe("second");
    }

    [Fact]
    public async Task An_election_can_be_observed_over_json()
    {
        await using var rig = await ServerRig.OpenAsync();
        await ProclaimAsync(rig, "first");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{rig.Server.Address}/v3/election/observe")
        {
            Content = new StringContent(s_election.ToString()),
        };

        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();

        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        (await lines.ReadLineAsync().InTime())!.ShouldContain(Convert.ToBase64String("first"u8));
        await ProclaimAsync(rig, "second");
        (await lines.ReadLineAsync().InTime())!.ShouldContain(Convert.ToBase64String("second"u8));
    }

    private static async Task ProclaimAsync(ServerRig rig, string value)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("election/1"), Value = ByteString.CopyFromUtf8(value) };
        (await rig.Client.CallAsync(ServerRig.Put, put)).Code.ShouldBe(0);
    }
}
