using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.Platform.Files;
using static ActorQuorum.Tests.Support.EtcdDatabase;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class DamagedEtcdSnapshotTests
{
    private static readonly EtcdReadOptions s_skipping = new(long.MaxValue) { SkipsHashCheck = true };

    private static readonly Dictionary<string, Action<EtcdDatabase>> s_inconsistencies = new()
    {
        ["changes are missing between the revisions 3 and 5"] = etcd => etcd.Remove("key", Revision(4)),
        ["changes are missing between the revisions 4 and 5"] = etcd => etcd.Remove("key", Revision(5)),
        ["revision 5 does not match the history"] = etcd => etcd.Remove("key", Revision(3)),
        ["revision 8 does not match the history"] = etcd => etcd.Delete(8, "never written"),
        ["an entry cannot be decoded"] = etcd => etcd.Set("key", Revision(8), [0xff]),
        ["it has no bucket \"auth\""] = etcd => etcd.Bolt.Buckets.Remove("auth"),
        ["a setting of authentication"] = etcd => etcd.Remove("auth", Utf8("authEnabled")).Set("auth", "authEnablee", [1]),
        ["the user root does not exist"] = etcd => etcd.Remove("authUsers", Utf8("root")),
        ["a lease has an invalid ID"] = etcd => etcd.Set("lease", Number(8), etcd.Bolt.Buckets["lease"][0].Value),
        ["more than 32 levels"] = etcd => etcd.Bolt.ExtraDepth = BoltFile.MaxDepth,
    };

    private readonly byte[] _intact = CreateSample().Bolt.ToFile();

    public static TheoryData<string> Inconsistencies => [.. s_inconsistencies.Keys];

    [Fact]
    public void Truncations_and_flipped_bits_are_refused()
    {
        // The step has no common divisor with the sizes of pages and fields.
        for (var at = 0; at < _intact.Length; at += 7)
        {
            byte[] flipped = [.. _intact];
            flipped[at] ^= (byte)(1 << (at % 8));
            Should.Throw<IOException>(() => Read(flipped), $"a flipped bit in byte {at}").Message.ShouldContain("etcd.db");
            if (at % BoltWriter.PageBytes != 0) Should.Throw<SnapshotDamagedException>(() => Read(_intact[..at], s_skipping));
        }

        Should.Throw<SnapshotDamagedException>(() => Read(_intact[..2048], s_skipping)).Problem.ShouldContain("truncated");
    }

    [Fact]
    public void A_missing_or_wrong_hash_needs_the_option()
    {
        byte[] wrong = [.. _intact[..^1], (byte)~_intact[^1]];

        Should.Throw<SnapshotRefusedException>(() => Read(_intact[..^32])).Message.ShouldContain("--skip-hash-check");
        Should.Throw<SnapshotDamagedException>(() => Read(wrong)).Problem.ShouldContain("hash does not match");
        Read(_intact[..^32], s_skipping).Warnings.ShouldHaveSingleItem().ShouldContain("no hash");
        Read(wrong, s_skipping).Warnings.ShouldHaveSingleItem().ShouldContain("does not match");
    }

    [Theory]
    [MemberData(nameof(Inconsistencies))]
    public void Inconsistent_content_with_a_correct_hash_is_refused(string problem)
    {
        var etcd = CreateSample();
        s_inconsistencies[problem](etcd);

        Should.Throw<SnapshotDamagedException>(() => etcd.Read()).Problem.ShouldContain(problem);
    }

    /// <summary>The root is a branch with two children, and the last page of the file.</summary>
    [Theory]
    [InlineData(0, 99, "has the number 99")]
    [InlineData(8, 16, "neither a branch nor a leaf")]
    [InlineData(10, 1, "wrong position or length")]
    [InlineData(10, 200, "200 entries do not fit")]
    [InlineData(12, 1, "beyond the end")]
    [InlineData(24, 200, "refers to page 200")]
    [InlineData(24, null, "is used twice")]
    public void A_damaged_page_with_a_correct_hash_is_refused(int offset, int? value, string problem)
    {
        var root = _intact.Length - 32 - BoltWriter.PageBytes;
        _intact[root + offset] = (byte)(value ?? _intact[root]);
        BoltWriter.RepairChecksums(_intact);

        Should.Throw<SnapshotDamagedException>(() => Read(_intact)).Problem.ShouldContain(problem);
    }
}
