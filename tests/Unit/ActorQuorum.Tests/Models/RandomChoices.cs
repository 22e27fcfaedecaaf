namespace ActorQuorum.Tests.Models;

internal static class RandomChoices
{
    public static T Pick<T>(this Random random, params IReadOnlyList<T> items) => items[random.Next(items.Count)];

    public static bool OneIn(this Random random, int cases) => random.Next(cases) == 0;

    public static T[] Few<T>(this Random random, int most, Func<T> create) =>
        [.. Enumerable.Range(0, random.Next(most + 1)).Select(_ => create())];

    /// <summary>Changes, adds or cuts off some bytes after the first ones.</summary>
    public static byte[] Garble(this Random random, ReadOnlySpan<byte> bytes, int kept = 0)
    {
        var at = random.Next(Math.Min(kept, bytes.Length), bytes.Length + 1);
        var rest = bytes[Math.Min(at + 1, bytes.Length)..];
        return random.Next(6) switch
        {
            0 => [.. bytes[..at]],
            1 => [.. bytes, (byte)random.Next(3)],
            2 => [.. bytes[..at], .. Enumerable.Repeat<byte>(255, random.Pick(4, 8, 9)), 1, .. rest],
            3 => [.. bytes[..at], (byte)random.Next(256), .. rest],
            _ => [.. bytes[..at], (byte)random.Next(4), .. rest],
        };
    }
}
