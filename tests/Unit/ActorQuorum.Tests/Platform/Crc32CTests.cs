using ActorQuorum.Platform.Files;

namespace ActorQuorum.Tests.Platform;

public sealed class Crc32CTests
{
    [Fact]
    public void The_checksum_has_the_standard_check_value() => Crc32C.Append(0, "123456789"u8).ShouldBe(0xE3069283u);

    [Fact]
    public void The_checksum_of_zeros_matches_RFC_3720() => Crc32C.Append(0, new byte[32]).ShouldBe(0x8A9136AAu);

    [Fact]
    public void A_checksum_can_be_calculated_in_two_parts()
    {
        byte[] bytes = [.. Enumerable.Range(0, 100).Select(i => (byte)(i * 7))];

        for (int cut = 0; cut <= bytes.Length; cut++)
            Crc32C.Append(Crc32C.Append(0, bytes.AsSpan(0, cut)), bytes.AsSpan(cut)).ShouldBe(Crc32C.Append(0, bytes));
    }

    [Fact]
    public void A_long_checksum_equals_that_of_single_bytes()
    {
        var bytes = new byte[100_003];
        new Random(1).NextBytes(bytes);

        Crc32C.Append(7, bytes).ShouldBe(bytes.Aggregate(7u, (crc, next) => Crc32C.Append(crc, [next])));
    }
}
