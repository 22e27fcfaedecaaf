using System.Security.Cryptography;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.StateMachine;

public sealed class KeyHasherTests
{
    private const int Keys = 1000;

    private readonly ValueFixture _fixture = new();

    public KeyHasherTests()
    {
        _fixture.Fill(Keys, valueBytes: 30);
        _fixture.Fill(Keys, valueBytes: 100, every: 3);
        _fixture.Fill(1, valueBytes: 100_000);
        _fixture.Put("empty", "");
    }

    private KeyValueView View => _fixture.Store.View;

    [Fact]
    public void The_hash_covers_the_same_bytes_as_in_the_previous_release()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        foreach (var versions in View.Keys.Versions().GroupBy(version => Convert.ToHexString(version.Key)))
        {
            writer.Write((long)versions.First().Key.Length);
            writer.Write(versions.First().Key);
            foreach (var version in versions)
            {
                long[] numbers = [version.ModRevision, version.CreateRevision, version.Version, version.Lease, version.ValueLength];
                Array.ForEach(numbers, writer.Write);
                writer.Write(version.Value.Span);
            }

            writer.Write(0L);
        }

        ContentDigest.Compute(View.Keys, View.Revision, View.Watermark).ShouldBe(Crc32C.Append(0, bytes.ToArray()));
    }

    [Fact]
    public void Many_keys_share_one_call_of_the_hash_function()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        HashSet<string> states = [];

        new KeyHasher(hash.AppendData, View.Watermark)
            .AddAll(View.Keys.Versions(), _ => states.Add(Convert.ToHexString(hash.GetCurrentHash())));

        states.Count.ShouldBeInRange(2, Keys / 50);
    }
}
