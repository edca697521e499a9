encryptionsalt: v1:83xqXFsLM+g=:v1:G4bByHblypxvqT6z:xrWMPNFkCm/zr+IAIDWtXGCK0VK3tA==
