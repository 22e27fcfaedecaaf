namespace ActorQuorum.Browser.Tests;

internal static class Locators
{
    public static ILocator Link(IPage page, string name) => page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    public static ILocator Button(IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    /// <summary>The row of a key or a folder on the keys page.</summary>
    public static ILocator Row(IPage page, string key) => page.Locator($"tr[data-key='{key}']");

    public static Task WaitUntilGoneAsync(this ILocator locator) => locator.WaitForAsync(new() { State = WaitForSelectorState.Detached });
}
